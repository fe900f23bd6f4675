import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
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
  it('have every gate in a script that verify runs, joined so that each one counts', () => {
    const gates = Object.keys(scripts).filter((name) => name.startsWith('verify:'));
    expect(gates.flatMap(listCommands)).toEqual([
      'tsc -p tsconfig.json',
      'tsc -p tsconfig.dev.json',
      'tsc -p tsconfig.pure.json',
      'tsc -p src/inspector/page',
      // Packs the package, and so builds it first.
      'attw --pack . --profile esm-only',
      'publint --strict',
      'tsx tools/tidy/main.ts',
      'knip',
      'typedoc --emit none',
      'biome ci .',
    ]);
  });

  it('write only in fix', () => {
    const writers = Object.keys(scripts).filter((name) =>
      /--(write|fix)\b/.test(scripts[name] ?? ''),
    );
    expect(writers).toEqual(['fix']);
  });

  it('run the gates, npm test and the slow tests in test:all', () => {
    expect(listCommands('test:all')).toEqual([
      'tsx tools/verify/main.ts',
      'vitest run --project=shared --project=alone --project=databases',
      'vitest run --project=slow',
    ]);
  });

  it('give every simulation in test:sim its first seed, and no time budget', () => {
    for (const command of listCommands('test:sim')) {
      expect(command).toMatch(/^npm run -s sim\S* -- --from 0 --seeds \d+$/);
    }
  });

  it('look for faults that no test knows in npm run search', () => {
    const slowdown = `\${SLOWDOWN:-1}`;
    const commands = [
      `vitest run --project=long --project=random --shard=\${SHARD:-1/1}`,
      `npm run -s sim -- --seeds $((300 / ${slowdown}))`,
      `npm run -s sim:disk -- --seeds $((30 / ${slowdown}))`,
      `npm run -s sim:disk -- --authors --seeds $((24 / ${slowdown}))`,
      `npm run -s sim:sites -- --seeds $((150 / ${slowdown}))`,
      'npm run -s sim:tables -- --seeds 200 --budget 32',
      `npm run -s mutants -- --rotate $((4 * ${slowdown})) --budget $((240 * ${slowdown}))`,
    ];
    expect(listCommands('search')).toEqual(commands);
    expect(listCommands('test:search')).toEqual(commands);
  });

  it('build whatever is packed or installed from git', () => {
    expect(listCommands('prepack')).toEqual(listCommands('build'));
    expect(listCommands('prepare')).toEqual(['node tools/prepare/main.js']);
  });

  it('are in the README', () => {
    expect(readFileSync(join(REPOSITORY, 'README.md'), 'utf8')).toMatch(/\bnpm test\b/);
  });
});

describe('CI', () => {
  const read = (path: string) => readFileSync(join(REPOSITORY, path), 'utf8');

  it.each([
    ['ci.yml', '.ci/run'],
    ['search.yml', '.ci/search'],
  ])('calls from %s the script %s, which installs and stops at a failure', (workflow, script) => {
    expect(read(`.github/workflows/${workflow}`)).toContain(`- run: ${script}\n`);
    expect(statSync(join(REPOSITORY, script)).mode & 0o111).toBe(0o111);
    expect(read(script)).toMatch(/^set -euo pipefail$.*^install_all$/ms);
  });

  it('runs the same stages for every commit, and leaves the search to the night', () => {
    expect(read('.ci/run').match(/(?<=^ *stage )npm .*/gm)).toEqual([
      'npm test',
      'npm run verify',
      'npm run test:slow',
      'npm run test:e2e',
      'npm run test:sim',
    ]);
    expect(read('.ci/search')).toMatch(/^stage npm run search$/m);
  });
});
