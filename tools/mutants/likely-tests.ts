// Sorts test files so that the one that catches a new bug probably comes early.
import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import type { Mutant } from './mutant.ts';

/** A word in the path of a test says more than one in its text. */
const PATH_WEIGHT = 4;

/**
 * Returns the test files whose paths begin with one of `prefixes`. Those that share the most words
 * with the bug come first, and a word counts for more if few of the files have it.
 */
export function likelyTests(root: string, prefixes: readonly string[], mutant: Mutant): string[] {
  const files = testsIn(root, 'test')
    .filter((path) => prefixes.some((prefix) => path.startsWith(prefix)))
    .map((path) => {
      const inText = wordsOf(`${path} ${readFileSync(join(root, path), 'utf8')}`);
      return { path, inText, inPath: wordsOf(path), score: 0 };
    });
  const edits = mutant.edits.map(({ file, find }) => `${file} ${find}`);
  for (const word of wordsOf([mutant.name, mutant.bug, ...edits].join(' '))) {
    const having = files.filter(({ inText }) => inText.has(word));
    const rarity = Math.log(files.length / having.length);
    for (const file of having) file.score += file.inPath.has(word) ? PATH_WEIGHT * rarity : rarity;
  }
  return files.toSorted((one, other) => other.score - one.score).map(({ path }) => path);
}

function testsIn(root: string, folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return testsIn(root, path);
    return path.endsWith('.test.ts') ? [path.replaceAll(sep, '/')] : [];
  });
}

/** Splits identifiers too. The first five letters stand for a word in all of its forms. */
function wordsOf(text: string): ReadonlySet<string> {
  const words = text.match(/[A-Z]?[a-z]{3,}/g) ?? [];
  return new Set(words.map((word) => word.toLowerCase().replace(/s$/, '').slice(0, 5)));
}
