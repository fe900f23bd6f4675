import { expect, test } from 'vitest';
import { checkSpreads } from '../../tools/tidy/spreads.ts';
import { places, writeTree } from '../support/gates/temp-tree.ts';

test.each([
  'const a = { ...{ b, c }, d };',
  'const a = [...[b, c], d];',
  'call(...([b, c] as const), d);',
])('tidy refuses the spread literal in %s', (line) => {
  const tree = writeTree({ 'examples/01-x/main.ts': ['//', line] });
  expect(places(checkSpreads(tree))).toEqual(['examples/01-x/main.ts:2 literal-spread']);
});

test.each([
  'const a = { ...b, c };',
  'const a = { ...(b ? { c } : {}) };',
  'const a = [...[b, c].map(d)];',
])('tidy accepts the spread in %s', (line) => {
  expect(checkSpreads(writeTree({ 'src/raft/a.ts': [line] }))).toEqual([]);
});

test('tidy refuses a spread literal in a guide', () => {
  const tree = writeTree({ 'docs/guide/a.md': ['```js', 'add({ ...{ b, c }, d });', '```'] });
  expect(places(checkSpreads(tree))).toEqual(['docs/guide/a.md:2 literal-spread']);
});
