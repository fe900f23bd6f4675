import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import config from '../../vitest.config.ts';
import { REPOSITORY } from '../support/gates/temp-package.ts';

const { scripts }: { readonly scripts: Readonly<Record<string, string>> } = JSON.parse(
  readFileSync(join(REPOSITORY, 'package.json'), 'utf8'),
);

/** The commands a script comes down to, in order; a script that is not there is no command. */
function listCommands(name: string): readonly string[] {
  return (scripts[name] ?? '').split(' && ').flatMap((command) => {
    const called = /^npm run (?:-s )?(\S+)$/.exec(command)?.[1];
    return called === undefined ? [command] : listCommands(called);
  });
}

describe('the scripts', () => {
  it('write only in fix', () => {
    const writers = Object.keys(scripts).filter((name) =>
      /--(write|fix)\b/.test(scripts[name] ?? ''),
    );
    expect(writers).toEqual(['fix']);
  });

  it('build whatever is packed or installed from git', () => {
    expect(listCommands('prepack')).toEqual(listCommands('build'));
  });
});

describe('CI', () => {
  const read = (path: string) => readFileSync(join(REPOSITORY, path), 'utf8');

  it.each([
    ['ci.yml', '.ci/run'],
    ['search.yml', '.ci/search'],
  ])('calls from %s the script %s, which installs and stops at a failure', (workflow, script) => {
    expect(read(`.github/workflows/${workflow}`)).toContain(`- run: ${script}`);
    expect(statSync(join(REPOSITORY, script)).mode & 0o111).toBe(0o111);
    expect(read(script)).toMatch(/^set -euo pipefail$.*^install_all$/ms);
  });

  it('runs every part of .ci/run by default, and in the workflow', () => {
    const parts = read('.ci/run').match(/(?<=^part_)\w+/gm);
    expect(read('.ci/run')).toContain(`all_parts=(${parts.join(' ')})`);
    expect(read('.github/workflows/ci.yml')).toContain(`part: [${parts.join(', ')}]`);
  });

  it('runs every project of vitest.config.ts for commits, except that with fresh seeds', () => {
    expect(read('.ci/run')).toMatch(/^ *stage npm test$/m);
    const shares = read('.ci/run').match(/^ *stage npm run tool -- share .*/gm);
    const projects = [...listCommands('test'), ...shares].join(' ').match(/(?<=--project=)[\w-]+/g);
    const all = config.test.projects.map(({ test }) => test.name);
    expect(new Set([...projects, 'random'])).toEqual(new Set(all));
    expect(read('tools/search/main.ts')).toContain('--project=random');
  });
});
