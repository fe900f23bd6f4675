// Turns a script into JavaScript, for rows that measure a start or the memory of a process. The
// loader for TypeScript would add seconds of processor time to the one, and 40 MB to the other.
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build, type Plugin } from 'esbuild';

/** The library stays outside, as it does in an application. */
function builtLibrary(checkout: string): Plugin {
  const dist = pathToFileURL(join(checkout, 'dist/')).href;
  const ownDist = new URL('.', import.meta.resolve('coxswain')).href;
  return {
    name: 'built-library',
    setup(plugin) {
      plugin.onResolve({ filter: /^coxswain(\/|$)/ }, ({ path }) => ({
        path: import.meta.resolve(path).replace(ownDist, dist),
        external: true,
      }));
    },
  };
}

/** Returns the path of the result, which is in `folder`. */
export async function compileScript(
  script: URL,
  folder: string,
  checkout: string = process.cwd(),
): Promise<string> {
  const outfile = join(folder, 'script.mjs');
  const form = { bundle: true, platform: 'node', format: 'esm', target: 'node26' } as const;
  await build({
    ...form,
    entryPoints: [fileURLToPath(script)],
    outfile,
    plugins: [builtLibrary(checkout)],
  });
  return outfile;
}
