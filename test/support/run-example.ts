// Runs an example, bundled to start faster than by `npm run example`.
import { execFile } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { bundle } from './bundle.ts';

const REPOSITORY = fileURLToPath(new URL('../..', import.meta.url));
const run = promisify(execFile);

type Example = (...args: readonly string[]) => Promise<{ stdout: string; stderr: string }>;

/** Returns a function that runs the example. `forked` names a program that the example starts. */
export async function prepareExample(name: string, forked?: string): Promise<Example> {
  const folder = join('examples', name);
  const main = join(folder, 'main');
  const others = forked === undefined ? [] : [`${join(folder, forked)}.ts`];
  const root = await bundle([`${main}.ts`, ...others]);
  // The example starts the program by its source's name, which Node.js runs as CommonJS here.
  for (const path of others) writeFileSync(join(root, path), `import('./${forked}.mjs');`);
  // An example finds the package's command as an application would.
  mkdirSync(join(root, 'examples/node_modules'));
  symlinkSync(REPOSITORY, join(root, 'examples/node_modules/coxswain'));
  return (...args) => run('node', [join(root, `${main}.mjs`), ...args], { cwd: REPOSITORY });
}
