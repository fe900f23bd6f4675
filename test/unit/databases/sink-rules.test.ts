// The decisions of the SQL sink that need no database.

import { expect, test } from 'vitest';
import { orderTables } from '../../../src/databases/shared/order-tables.ts';
import { Attempts } from '../../../src/databases/sink/attempts.ts';
import type { RowWriter, TableStep } from '../../../src/databases/sink/dialect.ts';
import {
  entryName,
  findRivals,
  moveFormerLists,
  readRegistry,
  writeEntry,
} from '../../../src/databases/sink/registry.ts';
import type { StoredColumn, TargetTable } from '../../../src/databases/sink/schema.ts';
import { runSync } from '../../../src/databases/sink/work.ts';
import { splitBySize } from '../../../src/lib/split-by-size.ts';

test('a chain of 100,000 rows is sorted with parents first', () => {
  const rows = Array.from({ length: 100_000 }, (_, at) => at);
  const references = rows.slice(1).map((parent) => ({ child: parent - 1, parent }));
  expect(orderTables(rows, references)).toEqual(rows.toReversed());
});

test('an item that is larger than a part is a part by itself', () => {
  expect(splitBySize([2, 3, 9, 1, 4, 1], Number, 5)).toEqual([[2, 3], [9], [1, 4], [1]]);
});

test('an entry of the registry counts only while its stream has a cursor', () => {
  const feed = { table: 't', source: 'north', filter: '', upstream: [] };
  const entry = [
    entryName('ñ'),
    writeEntry({ stream: 'ñ', writeAs: 'origin', feeds: [feed] }),
  ] as const;
  const rivals = (...streams: readonly string[]) => {
    const registry = readRegistry(
      new Map([entry, ...streams.map((name) => [name, '[]'] as const)]),
    );
    return findRivals(registry, 'other', { ...feed, source: 'south' });
  };
  expect([rivals('ñ', 'other'), rivals('other')]).toEqual([['ñ'], []]);
});

test('after a failover, only the former lists of an unnamed stream move with it', () => {
  const feed = (source: string) => ({ table: 't', source, filter: '', upstream: [] });
  const sources = { 'db: t': 'old', 'db: t, u': 'old', 'db: t, v': 'other shop', named: 'old' };
  const entries = Object.entries(sources).map(([stream, it]) => ({ stream, feeds: [feed(it)] }));
  const moved = (stream: string, source: string) =>
    moveFormerLists({ entries }, stream, 'db', [feed(source)]);
  expect(moved('db: t, u', 'new')).toEqual([{ stream: 'db: t', feeds: [feed('new')] }]);
  expect([moved('db: t, u', 'old'), moved('named', 'new'), moved('db: w', 'new')]).toEqual([
    [],
    [],
    [],
  ]);
});

test.each([
  ['are all refused', () => false, 2000],
  [
    'each wait for the next one',
    (n: number, done: Set<number>) => n === 1999 || done.has(n + 1),
    0,
  ],
])('2,000 rows that %s take a few statements each', (_, fits, refused) => {
  const done = new Set<number>();
  let statements = 0;
  const writer = {
    atomically: (work) => work,
    write: ({ rows }: TableStep<StoredColumn>) => {
      statements++;
      const written = new Set<number>();
      const seen = { has: (n: number) => done.has(n) || written.has(n) } as Set<number>;
      for (const { n } of rows) {
        if (!fits(Number(n), seen)) throw new Error('taken');
        written.add(Number(n));
      }
      for (const n of written) done.add(n);
    },
  } as RowWriter<StoredColumn>;
  const attempts = new Attempts(writer, () => ({ kind: 'unique', code: '', message: '' }), 0);
  const rows = Array.from({ length: 2000 }, (_, n) => ({ n: String(n) }));
  const first = runSync(attempts.writeOnce([{ table: {} as TargetTable, type: 'put', rows }]));
  expect(runSync(attempts.settle(first))).toHaveLength(refused);
  expect(statements).toBeLessThan(3 * rows.length);
});

test('an entry of the registry has the name under which released builds stored it', () => {
  expect(entryName('Büro')).toBe('coxswain register 96eecebccfb49c81');
});
