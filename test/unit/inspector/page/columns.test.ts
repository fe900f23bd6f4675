// Which values the machines tab shows as a table, and what its cells say.
import { expect, test } from 'vitest';
import { columnsOf } from '../../../../src/inspector/page/machines/columns.ts';

test('similar objects become rows, also beside a missing field or a value of another kind', () => {
  expect(columnsOf([{ a: 1, 'b/~': 'x' }, null, { $dictionary: { a: 2 } }])).toEqual({
    names: ['a', 'b/~'],
    rows: [['1', 'x'], undefined, ['2', '']],
    omitted: 0,
  });
});

test.each([
  ['no values', []],
  ['empty objects', [{}, {}]],
  ['objects without a common field', [{ a: 1 }, { b: 1 }]],
  ['values of which only half are objects', [{ a: 1 }, 7]],
  ['dates', [{ $date: '2020' }, { $date: '2021' }]],
  ['arrays', [[1], [2]]],
])('no table is made from %s', (_, values) => {
  expect(columnsOf(values)).toBeUndefined();
});

test('the eight most common fields get columns, and the others are counted', () => {
  const row = Object.fromEntries([...'abcdefghi'].map((name) => [name, 1]));
  const { names, omitted } = columnsOf([{ rare: 1, ...row }, row]);
  expect([names.join(''), omitted]).toEqual(['abcdefgh', 2]);
});

test.each([
  ['Ann', 'Ann'],
  ['12', '"12"'],
  ['null', '"null"'],
  ['', '""'],
  ['a ', '"a "'],
  ['{"$bigint":"1"}', '"{\\"$bigint\\":\\"1\\"}"'],
  [null, 'null'],
  [{ $bigint: '9007199254740993' }, '9007199254740993n'],
  [{ $number: 'NaN' }, 'NaN'],
  [{ $undefined: true }, 'undefined'],
])('a cell shows %j as %s', (value, text) => {
  expect(columnsOf([{ value }]).rows).toEqual([[text]]);
});

test('a long value is truncated in its cell', () => {
  expect(columnsOf([{ value: 'x'.repeat(5000) }]).rows[0][0]).toMatch(/^x{50,60}…$/);
});
