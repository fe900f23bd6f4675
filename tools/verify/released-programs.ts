// npm run verify -- released: type-checks the examples of the last release, and an import of each
// name that its guides show, against the declarations in dist. Both are checked in, so a clone
// needs no history. test/released/make-programs.ts writes them.
//
// This check uses TypeScript 6, and `verify -- types` uses 7. So today's type tests run here too.
import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RELEASED_EXAMPLES, SHOWN_NAMES, unpackExamples } from './released-examples.ts';

const TSC = 'node_modules/typescript/bin/tsc';
const PROJECT = {
  extends: './tsconfig.json',
  compilerOptions: { declaration: false, isolatedDeclarations: false, outDir: null },
  include: ['examples', 'names.ts', 'today'],
  // This test imports private sources.
  exclude: ['today/inspector.test-d.ts'],
};

function exportsOfShownNames(): string {
  const lines = readFileSync(SHOWN_NAMES, 'utf8').trim().split('\n');
  return lines
    .map((line) => line.split(' '))
    .map(([entry, name], index) => `export type { ${name} as name${index} } from '${entry}';\n`)
    .join('');
}

const folder = unpackExamples();
try {
  writeFileSync(join(folder, 'names.ts'), exportsOfShownNames());
  cpSync('test/types', join(folder, 'today'), { recursive: true });
  writeFileSync(join(folder, 'tsconfig.released.json'), JSON.stringify(PROJECT));
  const args = ['--max-semi-space-size=64', TSC, '-p', 'tsconfig.released.json'];
  if (spawnSync(process.execPath, args, { cwd: folder, stdio: 'inherit' }).status !== 0) {
    console.error(
      `The programs in ${RELEASED_EXAMPLES} must keep compiling. ` +
        `names.ts stands for ${SHOWN_NAMES}, and today/ for test/types.`,
    );
    process.exitCode = 1;
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}
