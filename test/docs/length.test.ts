// A manual stays readable only if each new section has to make room for itself.
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

/** Counts as `wc -w` does, so samples and the bars of tables count too. */
const wordsIn = (path: string) => readFileSync(path, 'utf8').match(/\S+/g).length;

test('the manual has at most 60,000 words, apart from its reference', () => {
  const pages = readdirSync('docs', { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md') && !/^(api|reference)\b/.test(name))
    .map((name) => `docs/${name}`);
  expect(pages).toEqual(expect.arrayContaining(['docs/limits.md', 'docs/guide/kv.md']));
  expect(pages.reduce((sum, page) => sum + wordsIn(page), 0)).toBeLessThanOrEqual(60_000);
});

test.each([
  ['README.md', 900],
  ['ARCHITECTURE.md', 3000],
])('%s has at most %i words', (path, most) => {
  expect(wordsIn(path)).toBeLessThanOrEqual(most);
});
