// The option `nulls` of an index, and `count`.
import { LargeMap } from 'coxswain';
import { expect, test } from 'vitest';

const keysOf = (range) => Array.from(range, ([key]) => key).join('');
const ROWS = Object.entries({ a: { due: 'z' }, b: { due: null }, c: { due: false }, d: {} });
const mapWith = (more, rows = ROWS) =>
  new LargeMap(rows, { indexes: { due: { fields: ['due'], ...more } } });

test.each([
  ['first', 'bdca'],
  ['last', 'cabd'],
])('nulls sort %s, and match only equals', (nulls, order) => {
  const map = mapWith({ nulls });
  expect(keysOf(map.range({ index: 'due' }))).toBe(order);
  expect(keysOf(map.range({ index: 'due', equals: null }))).toBe('bd');
  expect(keysOf(map.range({ index: 'due', gte: '' }))).toBe('a');
  expect(keysOf(map.range({ index: 'due', lte: true }))).toBe('c');
});

test('null counts as a value for unique, but only in an index with nulls', () => {
  expect(() => mapWith({ unique: true, nulls: 'last' })).toThrow(/is unique/);
  expect(() => mapWith({ unique: true }).range({ index: 'due', equals: null })).toThrow(/equals/);
  expect(() => mapWith({ nulls: true })).toThrow(/'first' or 'last'/);
});

test('count agrees with range across many leaves', () => {
  const rows = Array.from({ length: 700 }, (_, at) => [`${at}`, { due: at % 9 || null }]);
  const map = mapWith({ nulls: 'last' }, rows);
  const page = map.range({ index: 'due', limit: 150 });
  keysOf(page);
  const { cursor } = page;
  const ranges = [
    {},
    { equals: null },
    { gt: 2, lte: 7 },
    { gt: 7, lt: 2 },
    { gt: 99 },
    { limit: 5 },
    { cursor },
    { cursor, reverse: true },
  ];
  for (const range of ranges) {
    const options = { index: 'due', ...range };
    expect(map.count(options)).toBe([...map.range(options)].length);
  }
});
