import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { RELEASED_EXAMPLES, SHOWN_NAMES } from '../../tools/verify/released-examples.ts';
import { REPOSITORY, runTool, writePackage } from '../support/gates/temp-package.ts';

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
    [SHOWN_NAMES]: 'tiny a\ntiny/kv get',
    [RELEASED_EXAMPLES]: '',
  };
  const root = writePackage(files, ['tsconfig.json']);
  return {
    root,
    changeKey: () => writeFileSync(join(root, 'dist/kv.d.ts'), declarationsOf('number')),
    archive: (...paths) =>
      execFileSync('tar', ['-czf', RELEASED_EXAMPLES, 'tsconfig.json', ...paths], { cwd: root }),
    run: (tool, ...args) => runTool('tsx', [join(REPOSITORY, 'tools', tool), ...args], root),
  };
}

const failure = (text: RegExp) => ({ code: 1, output: expect.stringMatching(text) });

test('verify -- released finds a broken example and type test without git history', async () => {
  const { archive, changeKey, run } = writeBuild();
  archive('examples');
  expect(await run('verify/released-programs.ts')).toMatchObject({ code: 0 });
  changeKey();
  expect(await run('verify/released-programs.ts')).toEqual(
    failure(/^examples.*TS2345.*\ntoday.*TS2345/),
  );
});

test('verify -- released finds a name that the guides show, and that is gone', async () => {
  const { archive, root, run } = writeBuild();
  archive('examples');
  writeFileSync(join(root, 'dist/index.d.ts'), 'export declare const b: number;');
  expect(await run('verify/released-programs.ts')).toEqual(
    failure(/^names.*no exported member 'a'/),
  );
});

test('verify -- released fails if its archive has no programs', async () => {
  const { archive, run } = writeBuild();
  archive();
  expect(await run('verify/released-programs.ts')).toEqual(failure(/has no examples/));
});
