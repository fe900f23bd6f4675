// Bundles programs of this repository to plain JavaScript: a process that translates every source
// itself takes two seconds of CPU time to start.
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { afterAll } from 'vitest';

const REPOSITORY = fileURLToPath(new URL('../..', import.meta.url));

/** Returns a folder with `a/b.mjs` for each source `a/b.ts`. It is removed after the tests. */
export async function bundle(sources: readonly string[], from = REPOSITORY): Promise<string> {
  const outdir = mkdtempSync(join(tmpdir(), 'coxswain-bundle-'));
  afterAll(() => rmSync(outdir, { recursive: true }));
  symlinkSync(join(REPOSITORY, 'node_modules'), join(outdir, 'node_modules'));
  await build({
    entryPoints: sources.map((source) => join(from, source)),
    outbase: from,
    outdir,
    bundle: true,
    splitting: true,
    outExtension: { '.js': '.mjs' },
    logLevel: 'error',
    format: 'esm',
    packages: 'external',
    platform: 'node',
    target: 'node26',
    tsconfig: join(REPOSITORY, 'tsconfig.dev.json'),
  });
  return outdir;
}
