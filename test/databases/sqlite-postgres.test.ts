// Tables of SQLite that have their copy in PostgreSQL, and the other way round.
import { fromPg, fromSqlite, syncTables, type TableSync } from 'coxswain/databases';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { drained } from '../support/databases/drained.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';
import {
  createFolder,
  type OpenSqlite,
  type SqliteFolder,
  sqliteDrivers,
} from '../support/databases/sqlite.ts';

const isReady = server !== undefined;

describe.skipIf(!isReady).each(sqliteDrivers)('with $name, syncTables', ({ open }) => {
  let folder: SqliteFolder;
  let file: OpenSqlite;
  let pair: Pair;
  const syncs: TableSync[] = [];
  beforeAll(async () => {
    folder = createFolder();
    file = open(folder.path('shop.db'));
    pair = await openPair();
  });
  afterAll(async () => {
    await Promise.all(syncs.map((sync) => sync.close()));
    await pair.close();
    file.close();
    folder.remove();
  });

  const follow = async (direction: 'to SQLite' | 'to PostgreSQL', table: string) => {
    const [postgres, sqlite] = [fromPg(pair.from), fromSqlite(file)];
    const [from, to] = direction === 'to SQLite' ? [postgres, sqlite] : [sqlite, postgres];
    const sync = await syncTables({ from, to, tables: [table] });
    syncs.push(sync);
    return sync;
  };
  const all = (text: string) =>
    file
      .prepare(text)
      .all()
      .map((row) => Object.values(row as object));
  const postgresRows = async (text: string) =>
    (await pair.from.query({ text, rowMode: 'array', types: { getTypeParser: () => String } }))
      .rows;
  const statementOf = (error: unknown) => String(error).split('does not exist: ')[1] ?? '';

  test('copies SQLite to PostgreSQL, with every digit and byte', async () => {
    file.exec(`create table sq_kinds (id integer primary key, n integer, d decimal, r real, t text,
        b blob, at datetime, x, o boolean);
      insert into sq_kinds values
        (9223372036854775807, -9007199254740993, 12.5, 0.30000000000000004, '\\x41', x'00ff5c27',
          '2024-02-29 23:59:59', 5, 1),
        (1, null, 7, 1.7976931348623157e308, '007', 'a\\b', '1999', 'five', false);
      insert into sq_kinds (id, n) values (2, 'seven'), (3, 3)`);
    const error = await follow('to PostgreSQL', 'sq_kinds').catch((reason: unknown) => reason);
    await pair.from.query(statementOf(error));
    const sync = await follow('to PostgreSQL', 'sq_kinds');
    await drained(sync);
    const text = "select id, n, d, r, t, encode(b, 'hex'), at, x, o from sq_kinds order by id desc";
    expect(await postgresRows(text)).toEqual([
      [
        '9223372036854775807',
        '-9007199254740993',
        '12.5',
        '0.30000000000000004',
        '\\x41',
        '00ff5c27',
        '2024-02-29 23:59:59',
        '5',
        't',
      ],
      ['3', '3', ...Array(7).fill(null)],
      ['1', null, '7', '1.7976931348623157e+308', '007', '615c62', '1999', 'five', 'f'],
    ]);
    expect(await sync.rejected()).toMatchObject([{ key: { id: '2' }, code: '22P02' }]);
    file.exec('update sq_kinds set n = 2 where id = 2; update sq_kinds set id = 4 where id = 3');
    file.exec(
      "insert or replace into sq_kinds (id, t) values (1, 'b'); delete from sq_kinds where n < 0",
    );
    await drained(sync);
    expect(await postgresRows('select id, n, t from sq_kinds order by id')).toEqual([
      ['1', null, 'b'],
      ['2', '2', null],
      ['4', '3', null],
    ]);
  });

  test('creates columns that keep the values of types which SQLite does not know', async () => {
    const columns = [
      ['uuid', "'0b0e7f3c-5c1d-4d0a-9a57-2f1f6f0e8a11'", 'text'],
      ['json', `'{"a":  1}'`, 'text'],
      ['string', "'tea'", 'text'],
      ['point', "'1,2'", 'text'],
      ['interval', "'1 day'", 'text'],
      ['varchar binary', "'tea'", 'text'],
      ['long varbinary', "x'00ff'", 'bytea'],
      ['floating point', '0.5', 'double precision'],
      ['unsigned big int', '7', 'bigint'],
      ['decimal (10, 5)', '1.5', 'numeric'],
      ['money', '2', 'numeric'],
    ];
    const definitions = columns.map(([type], at) => `c${at} ${type}`);
    file.exec(`create table names (id integer primary key, ${definitions});
      insert into names values (1, ${columns.map(([, value]) => value)})`);
    const sync = await pair.sync(['names'], { from: fromSqlite(file), createTables: true });
    await sync.caughtUp();
    await sync.close();
    const text = `select ${columns.map((_, at) => `pg_typeof(c${at}) || ' ' || c${at}::text`)}`;
    const { rows } = await pair.to.query({ text: `${text} from names`, rowMode: 'array' });
    const shown = (value = '') => value.replace(/^x'/, '\\x').replaceAll("'", '');
    expect(rows).toEqual([columns.map(([, value, type]) => `${type} ${shown(value)}`)]);
  });

  test('copies PostgreSQL to SQLite, and refuses numbers that would lose digits', async () => {
    await pair.from.query(`create table pg_kinds (id int8 primary key, n numeric, f float8, b bytea,
        at timestamptz, o boolean, j jsonb, t text, l text[]);
      insert into pg_kinds values
        (9223372036854775807, 123456789012345678901234567890.0100, 0.30000000000000004,
          '\\x00ff5c27', '2024-02-29 23:59:59.123456+00', true, '{"a": 12345678901234567890}',
          '\\x41', '{a,NULL}'), (1, 'NaN', 'NaN', '', 'infinity', null, 'null', '', '{}')`);
    const error = await follow('to SQLite', 'pg_kinds').catch((reason: unknown) => reason);
    file.exec(statementOf(error).replace('"n" numeric', '"n" text'));
    const sync = await follow('to SQLite', 'pg_kinds');
    await sync.caughtUp();
    expect(await sync.rejected()).toEqual([]);
    const columns = ['id', 'n', 'f', 'b', 'at', 'o', 'j', 't', 'l'];
    const texts = columns.map((column) => `quote(${column}) as ${column}`).join();
    expect(all(`select ${texts}, strftime('%s', at) as s from pg_kinds order by id desc`)).toEqual([
      [
        '9223372036854775807',
        "'123456789012345678901234567890.0100'",
        expect.any(String),
        "X'00FF5C27'",
        "'2024-02-29 23:59:59.123456+00:00'",
        '1',
        `'{"a": 12345678901234567890}'`,
        "'\\x41'",
        "'{a,NULL}'",
        '1709251199',
      ],
      ['1', "'NaN'", "'NaN'", "X''", "'infinity'", 'NULL', "'null'", "''", "'{}'", null],
    ]);
    expect(all('select f = 0.30000000000000004 as f from pg_kinds where id > 1')).toEqual([[1]]);
    file.exec('drop table pg_kinds; create table pg_kinds (id integer primary key, n decimal)');
    await sync.close();
    await pair.from.query(
      'alter table pg_kinds drop f, drop b, drop at, drop o, drop j, drop t, drop l',
    );
    await pair.from.query('insert into pg_kinds values (2, 12.50), (3, 1e5), (4, 0.1)');
    const narrow = await follow('to SQLite', 'pg_kinds');
    await drained(narrow);
    expect(all('select id, quote(n) as n from pg_kinds')).toEqual([
      [1, "'NaN'"],
      [2, '12.5'],
      [3, '100000'],
      [4, '0.1'],
    ]);
    expect(await narrow.rejected()).toMatchObject([
      { key: { id: '9223372036854775807' }, message: expect.stringContaining('too many digits') },
    ]);
    await pair.from.query('truncate pg_kinds; insert into pg_kinds values (5, 5)');
    await drained(narrow);
    expect(all('select id from pg_kinds')).toEqual([[5]]);
    expect(narrow.status().rejected).toBe(0);
  });
});
