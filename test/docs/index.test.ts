import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const DOCS = new URL('../../docs/', import.meta.url);

test('the index of the documentation links to every page', () => {
  const index = readFileSync(new URL('README.md', DOCS), 'utf8');
  const pages = readdirSync(DOCS, { recursive: true, encoding: 'utf8' }).filter(
    (path) => path.endsWith('.md') && path !== 'README.md' && !path.startsWith('api'),
  );
  expect(pages).toContain('guide/timers.md');
  expect(pages.filter((path) => !index.includes(`](${path})`))).toEqual([]);
});
