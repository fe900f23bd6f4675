// The search for rows that lack a default.
import { expect, test } from 'vitest';
import { RowFiller } from '../../../../src/machines/recorder/row-filler.ts';
import { LackingRows } from '../../../../src/machines/releases/additions/lacking-rows.ts';

test('the walk takes several slices, and finds more lacking rows than it keeps keys for', () => {
  const table = new Map(Array.from({ length: 6000 }, (_, key) => [key, { size: 2 }]));
  const rows = new LackingRows(new RowFiller({ size: 1 }), table);
  const put = (key, row) => {
    table.set(key, row);
    rows.note({ kind: 'put', field: null, key, row });
  };
  rows.walk();
  expect(rows.isEmpty).toBe(false);
  while (rows.isWalking) rows.walk();
  expect(rows.isEmpty).toBe(true);
  for (const key of table.keys()) put(key, {});
  expect(rows.keys.size).toBeLessThan(table.size);
  for (; !rows.isEmpty; rows.walk()) for (const key of rows.keys) put(key, { size: 1 });
  expect([...table.values()].filter(({ size }) => size !== 1)).toEqual([]);
});
