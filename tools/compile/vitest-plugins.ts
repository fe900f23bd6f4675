// Plugins for Vitest, which replace sources by the modules in `.compiled`.
import { existsSync, readFileSync } from 'node:fs';
import { dirname, relative, resolve, sep } from 'node:path';
import type { Plugin } from 'vitest/config';
import { compiledPathOf, ROOT } from './compile-sources.ts';

/** These work only in a file that Vitest translates itself. Such a file imports the sources. */
const NEEDS_VITEST = /\bvi\.(mock|doMock|hoisted)\(/;

const COMMON: Omit<Plugin, 'name'> = {
  enforce: 'pre',
  config: () => ({ test: { server: { deps: { external: [/\/\.compiled\//] } } } }),
};

/** Each test file becomes one import of its compiled module. */
export const compiledTests: Plugin = {
  ...COMMON,
  name: 'compiled-tests',
  load(path) {
    if (!path.endsWith('.test.ts') || NEEDS_VITEST.test(readFileSync(path, 'utf8'))) return;
    return `import ${JSON.stringify(compiledPathOf(path))};`;
  },
};

/**
 * Tests get `coxswain` from the sources, and the rest of the library from `.compiled`. So their
 * machines come from another copy of the library than the members that run those machines.
 */
export const twoCopies: Plugin = {
  ...COMMON,
  name: 'two-copies',
  resolveId(name, importer) {
    if (importer === undefined || !shorten(importer).startsWith('test/')) return;
    const path = resolve(dirname(importer), name);
    const isMembers = /^src\/(?!index\.ts|machines\/defined\/)/.test(shorten(path));
    return isMembers && existsSync(path) ? compiledPathOf(path) : undefined;
  },
};

function shorten(path: string): string {
  return relative(ROOT, path).replaceAll(sep, '/');
}
