// Rows that pass from server to server as text, and are only parsed if something is wrong.
import { fromPg } from 'coxswain/databases';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parseLine, toPackedRows } from '../../src/databases/postgres/target/copied-rows.ts';
import { joinTexts, parseTexts } from '../../src/databases/shared/packed-rows.ts';
import { NewRows } from '../../src/databases/sink/new-rows.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';
import { seededRandom } from '../support/seed.ts';

const random = seededRandom();

const PARTS = ['a', ' ', '\\', '"', ',', '{', '}', '\n', '\r', '\t', '\b', '\f', '\v', '😀', 'N'];
const pick = () => PARTS[Math.floor(random() * PARTS.length)] ?? '';
const fixed = [null, '', 'NULL', 'null', '\\N', '\\.', '{}', 'a"b', '\\"', '\\\\', '"'];
const odd = Array.from({ length: 3000 }, (_, at) =>
  at < fixed.length ? (fixed[at] ?? null) : Array.from({ length: at % 7 }, pick).join(''),
);

/** Names that the queries use themselves. */
const USED = [
  'part',
  'n',
  'x',
  't',
  'c0',
  'k0',
  'r0',
  'gone',
  'bytes',
  'puts',
  'deletes',
  'is_sent',
];

describe.skipIf(server === undefined)('rows as PostgreSQL writes them', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await openPair();
  });
  afterAll(() => pair.close());

  test('arrive whatever their columns are called', async () => {
    const columns = USED.map((name) => `${name} int`).join(', ');
    const table = `create table used (${columns}, primary key (part, gone))`;
    for (const database of [pair.from, pair.to]) await database.query(table);
    const insert = (value: number) =>
      pair.from.query(`insert into used values (${USED.map((_, at) => value + at).join(', ')})`);
    await insert(0);
    const sync = await pair.sync(['used']);
    await sync.caughtUp();
    await insert(100);
    await pair.from.query('delete from used where part = 0');
    await sync.caughtUp();
    const { rows } = await pair.to.query('select * from used');
    expect(rows).toEqual([Object.fromEntries(USED.map((name, at) => [name, 100 + at]))]);
  });

  test('are parsed to the same values, as lists and as lines', async () => {
    const { rows } = await pair.from.query('select $1::text[]::text as list', [odd]);
    expect(parseTexts(rows[0]?.list)).toEqual(odd);
    const lists = [odd.slice(0, 9), odd.slice(9, 9), odd.slice(9)].map(async (part) => {
      const text = 'select array_agg(x)::text as list from unnest($1::text[]) x';
      return (await pair.from.query(text, [part])).rows[0]?.list;
    });
    expect(parseTexts(joinTexts(await Promise.all(lists)))).toEqual(odd);
    await pair.from.query('create table odd (n serial, name text)');
    await pair.from.query('insert into odd (name) select unnest($1::text[])', [odd]);
    const connection = await fromPg(pair.from).connect();
    const text = 'copy (select n, name from odd order by n) to stdout';
    const all = await connection.copy?.read(text, Number.POSITIVE_INFINITY);
    const few = await connection.copy?.read(text, 100);
    const none = await connection.copy?.read('copy (select 1 limit 0) to stdout', 100);
    connection.release();
    if (all === undefined || few === undefined) expect.unreachable();
    const { columns } = toPackedRows({ ...all, table: 'odd', names: ['n', 'name'] });
    expect(columns[1]).toEqual(odd);
    expect(parseLine(Buffer.from(all.last ?? []).toString())).toEqual(['3000', odd[2999]]);
    expect(few.count).toBeLessThan(100);
    expect(parseLine(Buffer.from(few.last ?? []).toString())[0]).toBe(String(few.count));
    expect(none).toMatchObject({ count: 0, last: undefined });
  });

  test('arrive although a single one is longer than a batch', async () => {
    await pair.both('create table long (id int primary key, name text)');
    const sync = await pair.sync(['long']);
    await sync.caughtUp();
    await pair.from.query(`insert into long select g, 'short' from generate_series(1, 3000) g;
      insert into long select g, repeat(md5(g::text), 180000) from generate_series(3001, 3004) g;
      insert into long select g, 'short' from generate_series(3005, 4000) g`);
    await sync.caughtUp();
    const query = 'select id, length(name), md5(name) from long order by id';
    expect(await pair.same(query)).toHaveLength(4000);
    await pair.to.query('truncate long');
    await sync.copy();
    await sync.caughtUp();
    expect(await pair.same(query)).toHaveLength(4000);
    expect(sync.status().errorCount).toBe(0);
  });
});

test('an attempt to copy only new rows is repeated after 1, 2, 4 and more pages', () => {
  const rows = new NewRows();
  const attempts = Array.from({ length: 20 }, (_, page) => {
    if (!rows.areLikely('item')) return [];
    rows.learn('item', false);
    return [page];
  });
  expect(attempts.flat()).toEqual([0, 2, 5, 10, 19]);
  while (!rows.areLikely('item'));
  rows.learn('item', true);
  expect([rows.areLikely('item'), rows.areLikely('other')]).toEqual([true, true]);
});
