// Finds the test files that depend on a helper.
import { readdirSync, readFileSync } from 'node:fs';
import { join, posix, sep } from 'node:path';
import { ROOT } from './compile-sources.ts';

const RELATIVE_IMPORT = /^import (?!type )[^';]*'(\.[^']+)';/gm;

/** Follows imports through other helpers. All paths are relative to the repository. */
export function testsImporting(helper: string): string[] {
  const files = ['test/support', 'test/unit', 'test/node', 'test/docs']
    .flatMap((folder) =>
      readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map(
        (name) => `${folder}/${name.replaceAll(sep, '/')}`,
      ),
    )
    .filter((path) => path.endsWith('.ts'))
    .map((path) => ({ path, imports: importsOf(path) }));
  const found = new Set([helper]);
  for (const imported of found) {
    for (const { imports, path } of files) if (imports.includes(imported)) found.add(path);
  }
  return [...found].filter((path) => path.endsWith('.test.ts'));
}

function importsOf(path: string): readonly string[] {
  const matches = readFileSync(join(ROOT, path), 'utf8').matchAll(RELATIVE_IMPORT);
  return Array.from(matches, ([, name = '']) => posix.join(posix.dirname(path), name));
}
