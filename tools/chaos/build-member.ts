// Bundles the program of a member into one JavaScript file, so that processes which are restarted
// again and again need not compile TypeScript each time.
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const fromHere = (path: string) => fileURLToPath(new URL(path, import.meta.url));

/** Builds into `folder`, and returns the path of the program. */
export async function buildMember(folder: string, source = 'member-worker.ts'): Promise<string> {
  const outfile = join(folder, 'member.mjs');
  await build({
    entryPoints: [fromHere(source)],
    outfile,
    bundle: true,
    sourcemap: 'inline',
    format: 'esm',
    packages: 'external',
    platform: 'node',
    target: 'node26',
  });
  symlinkSync(fromHere('../../node_modules'), join(folder, 'node_modules'));
  return outfile;
}
