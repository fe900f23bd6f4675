// npm run verify:released: type-checks the examples and type tests of the last release against the
// declarations in dist. They come from a checked-in archive, so a clone needs no history.
// test/released/make-programs.ts writes that archive.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { LAST_RELEASE } from '../upgrade/builds.ts';
import { TypeChecker } from './type-checker.ts';

const ARCHIVE = `test/released/programs-${LAST_RELEASE}.tar.gz`;
const PROJECT = {
  extends: './tsconfig.json',
  compilerOptions: { declaration: false, isolatedDeclarations: false, outDir: null },
  include: ['examples', 'test/types'],
};

const root = process.cwd();
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'coxswain-released-')));
try {
  execFileSync('tar', ['-xzf', ARCHIVE, '-C', folder]);
  // A package can import itself by its name, so the programs go through today's `exports`.
  for (const name of ['package.json', 'dist', 'node_modules']) {
    symlinkSync(resolve(name), join(folder, name));
  }
  process.chdir(folder);
  writeFileSync('tsconfig.released.json', JSON.stringify(PROJECT));
  const { errors, files } = new TypeChecker().check('tsconfig.released.json');
  if (errors === '') console.log(`The ${files.length} files in ${ARCHIVE} compile.`);
  else {
    console.error(`${errors}These programs in ${ARCHIVE} must keep compiling.`);
    process.exitCode = 1;
  }
} finally {
  process.chdir(root);
  rmSync(folder, { recursive: true, force: true });
}
