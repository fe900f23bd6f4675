// Finds the test files that depend on a helper.
import { readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { ROOT } from './compile-sources.ts';

const RELATIVE_IMPORT = /^import (?!type )[^';]*'(\.[^']+)';/gm;

/** Follows imports through other helpers. All paths are relative to the repository. */
export function testsImporting(helper: string): string[] {
  const files = filesIn('test')
    .filter((path) => path.endsWith('.ts'))
    .map((path) => ({ path, imports: importsOf(path) }));
  const found = new Set([helper]);
  for (const imported of found) {
    for (const { imports, path } of files) if (imports.includes(imported)) found.add(path);
  }
  return [...found].filter((path) => path.endsWith('.test.ts'));
}

function filesIn(folder: string): readonly string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    return entry.isDirectory() && entry.name !== 'node_modules' ? filesIn(path) : path;
  });
}

function importsOf(path: string): readonly string[] {
  const matches = readFileSync(join(ROOT, path), 'utf8').matchAll(RELATIVE_IMPORT);
  return Array.from(matches, ([, name = '']) => posix.join(posix.dirname(path), name));
}
