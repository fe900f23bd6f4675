// Bundles `defineMachine` and `LargeMap` from built releases, for copies.slow.test.ts.
// tsx test/released/make-copies.ts BUILD_OF_905ca93 BUILD_OF_3696cf0
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { build } from 'esbuild';

const NAMES = ['0.3.0.mjs', '0.4.0.mjs'];
const contents = "export { defineMachine, LargeMap } from './dist/index.js';";

const folder = mkdtempSync(join(tmpdir(), 'coxswain-copies-'));
for (const [at, name] of NAMES.entries()) {
  await build({
    stdin: { contents, resolveDir: resolve(process.argv[2 + at]) },
    outfile: join(folder, name),
    bundle: true,
    minifyWhitespace: true,
    format: 'esm',
    packages: 'external',
    platform: 'node',
  });
}
execFileSync('tar', ['-czf', join(import.meta.dirname, 'copies.tar.gz'), '-C', folder, ...NAMES]);
rmSync(folder, { recursive: true });
