import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LAST_RELEASE } from '../../tools/upgrade/builds.ts';
import { REPOSITORY, runTool, writePackage } from '../support/gates/temp-package.ts';

const REPORT = 'tools/signatures/coxswain.api.md';
const ARCHIVE = `test/released/programs-${LAST_RELEASE}.tar.gz`;
const PROGRAM = "import { get } from 'tiny/kv';\nget('a');";

const declarationsOf = (key: string) =>
  `type Key = ${key};\nexport declare function get(key: Key): void;\nexport {};`;

function writeBuild() {
  const exports = { '.': { types: './dist/index.d.ts' }, './kv': { types: './dist/kv.d.ts' } };
  const files = {
    'package.json': JSON.stringify({ name: 'tiny', version: '1.0.0', type: 'module', exports }),
    'dist/index.d.ts': 'export declare const a: number;',
    'dist/kv.d.ts': declarationsOf('string'),
    'examples/main.ts': PROGRAM,
    'test/types/a.test-d.ts': PROGRAM,
    [REPORT]: '',
    [ARCHIVE]: '',
  };
  const root = writePackage(files, ['tsconfig.json']);
  return {
    root,
    changeKey: () => writeFileSync(join(root, 'dist/kv.d.ts'), declarationsOf('number')),
    archive: (...paths) =>
      execFileSync('tar', ['-czf', ARCHIVE, 'tsconfig.json', ...paths], { cwd: root }),
    run: (tool, ...args) => runTool('tsx', [join(REPOSITORY, 'tools', tool), ...args], root),
  };
}

const failure = (text: RegExp) => ({ code: 1, output: expect.stringMatching(text) });

test('verify -- signatures fails once an unexported type in a signature has changed', async () => {
  const { changeKey, root, run } = writeBuild();
  await run('signatures/main.ts');
  expect(await run('signatures/main.ts', '--check')).toEqual({ code: 0, output: '' });
  changeKey();
  expect(await run('signatures/main.ts', '--check')).toEqual(
    failure(/\+type Key = number.*stale/s),
  );
  expect(readFileSync(join(root, REPORT), 'utf8')).toContain('type Key = string');
});

test('verify -- released finds a broken example and type test without git history', async () => {
  const { archive, changeKey, run } = writeBuild();
  archive('examples', 'test/types');
  expect(await run('verify/released-programs.ts')).toMatchObject({ code: 0 });
  changeKey();
  expect(await run('verify/released-programs.ts')).toEqual(
    failure(/^examples.*TS2345.*\ntest\/types.*TS2345.*\ntoday.*TS2345/),
  );
});

test('verify -- released fails if its archive has no programs', async () => {
  const { archive, run } = writeBuild();
  archive();
  expect(await run('verify/released-programs.ts')).toEqual(failure(/has no examples/));
});
