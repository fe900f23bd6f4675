// Tables of PostgreSQL that are copied to MariaDB.
import { fromMysql2, fromPg, type SyncTablesOptions, syncTables } from 'coxswain/databases';
import type mysql from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { drained } from '../support/databases/drained.ts';
import { type MariadbDatabase, mariadb, openMariadb } from '../support/databases/mariadb.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

describe.skipIf(server === undefined || mariadb === undefined)('syncTables to MariaDB', () => {
  let pair: Pair;
  let target: MariadbDatabase;
  let copy: mysql.Pool;
  beforeAll(async () => {
    pair = await openPair('to_mariadb');
    target = await openMariadb('to_mariadb');
    copy = target.pool;
  });
  afterAll(async () => {
    await pair.close();
    await target.drop();
  });

  const follow = (tables: SyncTablesOptions['tables'], more = {}) =>
    pair.sync(tables, { to: fromMysql2(copy), ...more });
  const rows = async (sql: string) => (await copy.query({ sql, rowsAsArray: true }))[0];
  /** Creates the table as the error says. */
  const create = async (table: string) => {
    const error = await follow([table]).catch((reason: Error) => reason);
    expect(error).toMatchObject({ code: 'ERR_SCHEMA' });
    await copy.query(String(error).split('does not exist: ')[1] ?? '');
  };

  test('copies rows and follows inserts, updates, new keys, deletes and truncates', async () => {
    await pair.from.query(`create table users (
        id int, part text, name text, primary key (id, part));
      insert into users select g, 'a', 'n' || g from generate_series(0, 999) g`);
    await create('users');
    await copy.query("insert into users values (3, 'a', 'old'), (5000, 'a', 'extra')");
    const sync = await follow(['users'], { deletes: 'sweep' });
    await sync.caughtUp();
    expect(await rows('select count(*), count(distinct name) from users')).toEqual([[1000, 1000]]);
    await pair.from.query(`insert into users values (0, 'A', 'other'), (0, 'a ', null);
      update users set id = id + 5000 where id between 1 and 9;
      delete from users where id between 10 and 5008`);
    await sync.caughtUp();
    const left = "select id, concat(part, '.'), name from users order by id, name";
    expect(await rows(left)).toEqual([
      [0, 'a .', null],
      [0, 'a.', 'n0'],
      [0, 'A.', 'other'],
      [5009, 'a.', 'n9'],
    ]);
    await pair.from.query("truncate users; insert into users values (7, 'x', 'new')");
    await sync.caughtUp();
    expect(await rows('select * from users')).toEqual([[7, 'x', 'new']]);
  });

  test('never changes another row that has the same unique value', async () => {
    await pair.from.query('create table mail (id int primary key, email text)');
    await copy.query('create table mail (id int primary key, email varchar(20) unique)');
    const sync = await follow(['mail']);
    await pair.from.query("insert into mail values (1, 'a'), (2, 'b')");
    await drained(sync);
    await pair.from.query("insert into mail values (3, 'a'), (4, 'd')");
    await drained(sync);
    expect(await rows('select * from mail order by id')).toEqual([
      [1, 'a'],
      [2, 'b'],
      [4, 'd'],
    ]);
    expect(await sync.rejected()).toMatchObject([
      { table: 'mail', key: { id: '3' }, code: '23000' },
    ]);
    // Two rows exchange their values, and the refused one fits now.
    await pair.from.query(`update mail set email = 'c' where id = 3;
      update mail set email = case id when 1 then 'b' else 'a' end where id < 3`);
    await drained(sync);
    expect(await rows('select * from mail order by id')).toEqual([
      [1, 'b'],
      [2, 'a'],
      [3, 'c'],
      [4, 'd'],
    ]);
    expect(sync.status()).toMatchObject({ rejected: 0, errorCount: 0 });
  });

  test('keeps every digit and byte', async () => {
    await pair.from.query(`create table kinds (
        id numeric(20) primary key, d numeric(40, 10), f real,
        g float8, b bytea, t timestamptz, o boolean, j jsonb, c text, u uuid, l text[]);
      insert into kinds values (18446744073709551615, 123456789012345678901234567890.0123456789,
        0.1, 1.7976931348623157e308, '\\x00ff5c27', '2024-02-29 23:59:59.999999+00', true,
        '{"a": 12345678901234567890}', E'😀 \\\\ \x01 '' " ' || repeat('x', 70000),
        '00000000-0000-0000-0000-00000000000a', '{a,NULL}')`);
    await create('kinds');
    const sync = await follow(['kinds']);
    await sync.caughtUp();
    expect(await sync.rejected()).toEqual([]);
    const columns = ['id', 'd', 'f', 'g', 'hex(b)', 't', 'o', 'j', 'left(c, 11)', 'u', 'l'];
    const texts = columns.map((column) => `cast(${column} as char)`).join();
    expect(await rows(`select ${texts}, length(c) from kinds`)).toEqual([
      [
        '18446744073709551615',
        '123456789012345678901234567890.0123456789',
        '0.1',
        '1.7976931348623157e308',
        '00FF5C27',
        '2024-02-29 23:59:59.999999',
        '1',
        '{"a": 12345678901234567890}',
        '😀 \\ \x01 \' " x',
        '00000000-0000-0000-0000-00000000000a',
        '{a,NULL}',
        70_013,
      ],
    ]);
  });

  test('continues after a pause, and refuses a leader that was replaced', async () => {
    await pair.from.query('create table pause (id int primary key)');
    await create('pause');
    const first = await follow(['pause']);
    await first.caughtUp();
    const databases = { from: fromPg(pair.from), to: fromMysql2(copy) };
    const second = await syncTables({ ...databases, tables: ['pause'] });
    await pair.from.query('insert into pause values (1)');
    await second.caughtUp();
    await expect(first.caughtUp()).rejects.toMatchObject({ code: 'ERR_FENCED' });
    expect(await rows('select * from pause')).toEqual([[1]]);
    await second.uninstall();
  });

  test('refuses a table that cannot take the rows, with a statement that corrects it', async () => {
    await pair.from.query('create table strict (k varchar(9) primary key, n int)');
    const refused = async (message: string) => {
      await expect(follow(['strict'])).rejects.toThrow(message);
    };
    await copy.query('create table strict (k varchar(9) primary key, must int not null)');
    await refused('alter table `strict` add column `n` int');
    await copy.query('alter table `strict` add column `n` int');
    // MySQL leaves the display width out.
    await expect(follow(['strict'])).rejects.toThrow(/`strict` modify `must` int(\(11\))? null/);
    await copy.query('alter table `strict` modify `must` int(11) null');
    await refused("does not distinguish 'a' from 'A' in its key");
  });
});
