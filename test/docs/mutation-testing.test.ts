import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { CATALOG } from '../../tools/mutants/catalog/index.ts';

test('the total and the table of mutants agree with the catalog', () => {
  const page = readFileSync(new URL('../../tools/mutants/README.md', import.meta.url), 'utf8');
  const rows = [...page.matchAll(/^\|[^|]+\| (\d+) +\|/gm)].map(([, count]) => Number(count));
  expect(page).toContain(`plants ${CATALOG.length} known bugs`);
  expect(rows.reduce((sum, count) => sum + count)).toBe(CATALOG.length);
});
