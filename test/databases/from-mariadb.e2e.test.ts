// Tables of MariaDB that are followed by PostgreSQL.
import { fromMysql2, fromPg, syncTables, type TableSync } from 'coxswain/databases';
import type mysql from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type MariadbDatabase, mariadb, openMariadb } from '../support/databases/mariadb.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

describe.skipIf(server === undefined || mariadb === undefined)('syncTables from MariaDB', () => {
  let source: MariadbDatabase;
  let shop: mysql.Pool;
  const syncs: TableSync[] = [];
  let pair: Pair;
  beforeAll(async () => {
    source = await openMariadb('mariadb');
    shop = source.pool;
    pair = await openPair('mariadb');
  });
  afterAll(async () => {
    await Promise.all(syncs.map((sync) => sync.close()));
    await Promise.all([source.drop(), pair.close()]);
  });

  const follow = async (tables: readonly string[], more: object = {}) => {
    const databases = { from: fromMysql2(shop), to: fromPg(pair.to) };
    const sync = await syncTables({ ...databases, tables, ...more });
    syncs.push(sync);
    return sync;
  };
  const rows = async (text: string) =>
    (
      await pair.to.query({ text: `select t::text from (${text}) t`, rowMode: 'array' })
    ).rows.flat();

  test('copies rows and follows inserts, updates, new keys and deletes', async () => {
    const values = Array.from({ length: 1000 }, (_, id) => `(${id}, 'a', 'n${id}')`);
    await shop.query(`create table users (
        id int, part varchar(5), name text, primary key (id, part));
      insert into users values ${values}`);
    await pair.to.query(`create table users (id int, part text, name text, primary key (id, part));
      insert into users values (5000, 'x', 'extra')`);
    const sync = await follow(['users'], { deletes: 'sweep' });
    await sync.caughtUp();
    expect((await pair.to.query('select from users')).rowCount).toBe(1000);
    await shop.query(`update users set part = 'A' where id = 0;
      update users set id = 5000 + id where id < 10 and id > 0;
      delete from users where id between 20 and 998; update users set name = null where id = 999`);
    await sync.caughtUp();
    const expected = await shop.query({
      sql: "select concat('(', id, ',', part, ',', ifnull(name, ''), ')') from users",
      rowsAsArray: true,
    });
    expect(await rows('select * from users')).toHaveLength(21);
    expect(new Set(await rows('select * from users'))).toEqual(
      new Set(expected.flat(2).slice(0, 21)),
    );
  });

  test('does not skip a transaction that commits after later ones', async () => {
    const create = 'create table late (id int primary key)';
    await Promise.all([shop.query(create), pair.to.query(create)]);
    const sync = await follow(['late']);
    await sync.caughtUp();
    const slow = await shop.getConnection();
    await slow.query('begin; insert into late values (1)');
    await shop.query('insert into late values (2)');
    await sync.caughtUp();
    expect(await rows('select * from late')).toEqual(['(2)']);
    await slow.query('commit');
    slow.release();
    await sync.caughtUp();
    expect(await rows('select * from late order by 1')).toEqual(['(1)', '(2)']);
  });

  test('continues after a pause, with the changes of the meantime', async () => {
    const create = 'create table pause (id int primary key, n int)';
    await Promise.all([shop.query(create), pair.to.query(create)]);
    await shop.query('insert into pause values (1, 1), (2, 2)');
    const first = await follow(['pause']);
    await first.caughtUp();
    await shop.query('update pause set n = 3 where id = 1');
    await first.caughtUp();
    await first.close();
    await shop.query('delete from pause where id = 1');
    // Only a copy would write this row again.
    await pair.to.query('update pause set n = 0 where id = 2');
    const second = await follow(['pause']);
    await second.caughtUp();
    expect(await rows('select * from pause')).toEqual(['(2,0)']);
    await second.uninstall();
    const left = await shop.query(
      "select * from information_schema.triggers where event_object_table = 'pause'",
    );
    expect(left[0]).toEqual([]);
  });

  test('keeps every digit and byte', async () => {
    await shop.query(`create table kinds (id bigint unsigned primary key,
        d decimal(40, 10), f float,
        g double, b varbinary(9), t datetime(6), s timestamp(3), j json, e enum('x', 'y'), c text);
      set time_zone = '+05:00';
      insert into kinds values (18446744073709551615, 
        123456789012345678901234567890.0123456789, 0.1,
        1.7976931348623157e308, x'00ff5c27', '2024-02-29 23:59:59.999999',
        '2024-03-01 05:00:00.123',
        '{"a": 12345678901234567890}', 'y', '😀 \\\\ '' "')`);
    await pair.to.query(`create table kinds (id numeric primary key, d numeric, f real, g float8,
      b bytea, t timestamp, s timestamptz, j json, e text, c text)`);
    const sync = await follow(['kinds']);
    await sync.caughtUp();
    const text = `select id, d, f, g, encode(b, 'hex'), t, s at time zone 'UTC',
      j->>'a', e, c from kinds`;
    const [row] = (
      await pair.to.query({ text, rowMode: 'array', types: { getTypeParser: () => String } })
    ).rows;
    expect(row).toEqual([
      '18446744073709551615',
      '123456789012345678901234567890.0123456789',
      '0.1',
      '1.7976931348623157e+308',
      '00ff5c27',
      '2024-02-29 23:59:59.999999',
      '2024-03-01 00:00:00.123',
      '12345678901234567890',
      'y',
      '😀 \\ \' "',
    ]);
  });

  test('refuses what it cannot follow, by name', async () => {
    await shop.query(`create table parent (id int primary key); create table keyless (a int)`);
    const refused = (message: string) => ({
      code: 'ERR_SCHEMA',
      message: expect.stringContaining(message),
    });
    await expect(follow(['nowhere'])).rejects.toMatchObject(refused('nowhere does not exist'));
    await expect(follow(['keyless'])).rejects.toMatchObject(refused('no primary key'));
    await expect(follow(['parent'])).rejects.toMatchObject(refused('("id" integer not null'));
    const timestamps = follow(['parent'], { capture: 'timestamps' });
    await expect(timestamps).rejects.toThrow('syncTables: capture');
    expect(() => fromMysql2({} as mysql.Pool)).toThrow("a pool of 'mysql2/promise'");
  });
});
