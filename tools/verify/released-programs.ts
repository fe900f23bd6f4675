// npm run verify -- released: type-checks the examples and type tests of the last release against
// the declarations in dist. They come from a checked-in archive, so a clone needs no history.
// test/released/make-programs.ts writes that archive.
//
// This check uses TypeScript 6, and `verify -- types` uses 7. So today's type tests run here too.
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { LAST_RELEASE } from '../upgrade/builds.ts';

const ARCHIVE = `test/released/programs-${LAST_RELEASE}.tar.gz`;
const TSC = 'node_modules/typescript/bin/tsc';
const PROJECT = {
  extends: './tsconfig.json',
  compilerOptions: { declaration: false, isolatedDeclarations: false, outDir: null },
  include: ['examples', 'test/types', 'today'],
  // This test imports private sources.
  exclude: ['today/inspector.test-d.ts'],
};

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'coxswain-released-')));
try {
  execFileSync('tar', ['-xzf', ARCHIVE, '-C', folder]);
  // A package can import itself by its name, so the programs go through today's `exports`.
  for (const name of ['package.json', 'dist', 'node_modules']) {
    symlinkSync(resolve(name), join(folder, name));
  }
  if (!existsSync(join(folder, 'examples'))) throw new Error(`${ARCHIVE} has no examples`);
  cpSync('test/types', join(folder, 'today'), { recursive: true });
  writeFileSync(join(folder, 'tsconfig.released.json'), JSON.stringify(PROJECT));
  const args = ['--max-semi-space-size=64', TSC, '-p', 'tsconfig.released.json'];
  if (spawnSync(process.execPath, args, { cwd: folder, stdio: 'inherit' }).status !== 0) {
    console.error(`The programs in ${ARCHIVE} must keep compiling. today/ stands for test/types.`);
    process.exitCode = 1;
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}
