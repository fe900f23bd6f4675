import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { drawPlots, PAGE } from '../../tools/plots/plots.ts';

const page = readFileSync(PAGE, 'utf8');
const outdatedBy = (text) =>
  [...drawPlots(text)].flatMap(([path, svg]) => (svg === readFileSync(path, 'utf8') ? [] : path));

test('the plots show the figures of their tables (npm run tool -- plots draws them again)', () => {
  expect(outdatedBy(page)).toEqual([]);
});

test('a changed figure outdates its plot', () => {
  const changed = page.replace(/(?<=\| is frozen \| )[\d,]+/, '7');
  expect(outdatedBy(changed)).toEqual(['docs/plots/failover.svg']);
});
