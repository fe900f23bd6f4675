// MariaDB or MySQL as the source, with triggers: keys, values, cascades, and migrations.
import { fromMysql2, type SyncTablesOptions, type TableSync } from 'coxswain/databases';
import mysql from 'mysql2/promise';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { MysqlSource } from '../../src/databases/mysql/mysql-source.ts';
import { readTableOptions } from '../../src/databases/shared/table-options.ts';
import { silentLogger, systemClock } from '../../src/host/index.ts';
import { drained } from '../support/databases/drained.ts';
import { type FollowOptions, follow } from '../support/databases/followed.ts';
import { type MariadbDatabase, mariadb, openMariadb } from '../support/databases/mariadb.ts';

const { signal } = new AbortController();
let database: MariadbDatabase;
const syncs: TableSync[] = [];
const run = (sql: string) => database.pool.query(sql);
const select = async (sql: string) => {
  const [rows] = await database.pool.query({ sql, rowsAsArray: true });
  return (rows as unknown as unknown[][]).map((row) => row.join()).sort();
};
const start = async (tables: SyncTablesOptions['tables'], more: Partial<FollowOptions> = {}) => {
  const followed = await follow({
    from: fromMysql2(database.pool),
    capture: 'triggers',
    tables,
    ...more,
  });
  syncs.push(followed.sync);
  return followed;
};
const sourceOf = async (table: string) => {
  const options = { database: fromMysql2(database.pool), tables: readTableOptions([table]) };
  const source = new MysqlSource({ ...options, clock: systemClock, logger: silentLogger });
  await source.describe(signal);
  return source;
};
const NAME = 'coxswain_test_mysql_source';

describe.skipIf(mariadb === undefined)('a source in MariaDB or MySQL', () => {
  beforeAll(async () => {
    database = await openMariadb('mysql_source');
  });
  afterEach(async () => {
    for (const sync of syncs.splice(0)) await sync.uninstall();
  });
  afterAll(() => database.drop());

  test.each([
    ["enum('z', 'it''s', 'a,b', '1')", "'z'", "'it''s'", "'a,b'", "'1'"],
    ["enum('😀', 'b', '🙂', 'a\\\\') charset utf8mb4 collate utf8mb4_bin", '1', '2', '3', '4'],
    ["set('z', 'a')", "''", "'z'", "'a'", "'z,a'"],
    ['bigint unsigned', '0', '9223372036854775808', '18446744073709551615'],
    ['bit(64)', '0', '9223372036854775808', '18446744073709551615'],
    ['decimal(60, 2)', '-0.5', `${'9'.repeat(57)}1`, `${'9'.repeat(57)}2`],
    ['float', '0.1', '-1e-30', '16777216'],
    ['double', '0.1', '0.10000000000000002', '-1e300'],
    ['time(3)', "'-100:00:00'", "'09:00:00.5'", "'100:00:00'", "'20:00:00'"],
    ['timestamp(3)', "'2024-03-01 10:00:00'", "'2024-03-01 10:00:00.120'"],
    ['year', '0', '1901', '2155'],
    ['varbinary(4)', "''", "x'00'", "x'0000'", "x'ff'"],
    ['varchar(4) charset latin1', "'?'", "'é'", "'Z'", "'a'"],
  ])('a key of the type %s is paged, captured and found again', async (type, ...values) => {
    await run(`drop table if exists typed;
      create table typed (k ${type} not null, n int, primary key (k, n));
      insert into typed values ${values.map((value) => `(${value}, 1), (${value}, 2)`)}`);
    const source = await sourceOf('typed');
    const all = await source.readPage({ table: 'typed', after: undefined, limit: 99 }, signal);
    const keys = all.flatMap((change) => (change.type === 'put' ? [change] : []));
    expect(keys).toHaveLength(values.length * 2);
    for (const [at, { key }] of keys.entries()) {
      const page = await source.readPage({ table: 'typed', after: key, limit: 99 }, signal);
      expect(page).toEqual(all.slice(at + 1));
    }
    expect(await source.findMissing(keys, signal)).toEqual([]);
    const { rows, sync } = await start(['typed']);
    await run('update typed set n = n + 2');
    await sync.caughtUp();
    const moved = keys.map(({ key }) => `${key['k']},${Number(key['n']) + 2}`);
    expect(rows('typed')).toEqual(moved.sort());
  });

  const UUID = 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11';
  test.each([
    ['datetime(3)', "'2024-03-01 10:00:00'", '2024-03-01 12:00:00+02', '2024-03-01 10:00:00.0001'],
    ['date', "'2024-03-01'", '2024-03-01 00:00:00', '2024-03-01 10:00:00'],
    ['tinyint(1)', '1', 't', '1.4'],
    ['int', '0', '0.00', 'abc'],
    ['bigint', '-1', '-1', '18446744073709551615'],
    ['decimal(4, 2)', '99.99', '99.990', '100'],
    ['float', '0.1', '0.1', '0.2'],
    ['char(5)', "'ab'", 'ab   ', 'AB'],
    ['varchar(5) charset latin1', "'?'", '?', '😀'],
    ['char(36) charset ascii collate ascii_bin', `upper('${UUID}')`, UUID, UUID.replace('a', 'b')],
  ])('a key of the type %s is found as a target spells it', async (type, value, same, other) => {
    await run(`drop table if exists spelled; create table spelled (k ${type} primary key);
      insert into spelled values (${value})`);
    const source = await sourceOf('spelled');
    const keys = [same, other].map((k) => ({ table: 'spelled', key: { k } }));
    expect(await source.findMissing(keys, signal)).toEqual([{ type: 'delete', ...keys[1] }]);
    expect(await source.readRows(keys.slice(0, 1), signal)).toMatchObject([{ type: 'put' }]);
  });

  test('values whose text is longer than a packet arrive whole', async () => {
    const bytes = Math.ceil(Number(await select('select @@max_allowed_packet')) * 0.51);
    await run(`create table big (id int primary key, b longblob, t longtext charset latin1);
      insert into big values (1, repeat('x', ${bytes}), null), (2, null, repeat('é', 1))`);
    await run(`update big set t = repeat(t, ${bytes})`);
    const { rows } = await start(['big']);
    expect(rows('big').map(({ length }) => length)).toEqual([2 * bytes + 5, bytes + 3]);
  });

  test('a returned connection can compare a parameter with a constant', async () => {
    const pool = mysql.createPool({ ...mariadb, connectionLimit: 1, database: NAME });
    (await fromMysql2(pool).connect()).release();
    const answer = await pool.execute("select ? = 'a' as same", ['a']).finally(() => pool.end());
    expect(answer[0]).toEqual([{ same: 1 }]);
  });

  test('a query ends with its connection, although the driver stays silent', async () => {
    const query = async ({ sql }) => (sql === 'select 1' ? new Promise(() => undefined) : [[]]);
    const getConnection = async () => ({ query, destroy: () => undefined });
    const connection = await fromMysql2({ getConnection }).connect();
    const running = connection.query('select 1');
    connection.release(new Error('aborted'));
    await expect(running).rejects.toThrow('aborted');
    await expect(connection.query('select 1')).rejects.toThrow('aborted');
  });

  test('a pool with other settings loses no character, and gets its settings back', async () => {
    await run(`create table \`größe\` (k varchar(9) primary key, j json) charset utf8mb4`);
    const options = { charset: 'latin1', connectionLimit: 1, nestTables: true, typeCast: false };
    const pool = mysql.createPool({ ...mariadb, ...options, database: NAME });
    await pool.query("set autocommit = 0, sql_select_limit = 1, time_zone = '+05:00'");
    const read = async () => {
      const sql = `select concat_ws(' ', 'é', @@character_set_client, @@character_set_results,
        @@collation_connection, @@autocommit, @@sql_select_limit, @@time_zone, @@sql_mode)`;
      return (await pool.query(sql))[0];
    };
    const before = await read();
    const { rows, sync } = await start(['größe'], { from: fromMysql2(pool) });
    await run(`insert into \`größe\` values ('😀', '[1]'), ('ж', null)`);
    await sync.caughtUp();
    expect(rows('größe')).toEqual(['ж,', '😀,[1]']);
    await syncs.pop()?.uninstall();
    expect(await read()).toEqual(before);
    const count = async (name: string) => {
      const sql = `show session status like 'Com_stmt_${name}'`;
      return String((await pool.query({ sql, rowsAsArray: true, nestTables: false }))[0]);
    };
    expect((await count('close')).split(',')[1]).toBe((await count('prepare')).split(',')[1]);
    await pool.end();
  });

  test('a row for which the condition fails is listed, and the others arrive', async () => {
    await run(`create table sums (id int primary key, n bigint unsigned);
      insert into sums values (1, 0), (2, 1), (3, 1)`);
    const { rows, sync } = await start([{ from: 'sums', where: 'n - 1 >= 0' }]);
    const listed = async () => (await sync.rejected()).map(({ key }) => key['id']);
    expect([rows('sums'), await listed()]).toEqual([['2,1', '3,1'], ['1']]);
    await run('update sums set n = 1 - n where id < 3');
    await drained(sync);
    expect([rows('sums')[0], await listed()]).toEqual(['1,1', ['2']]);
  });

  test('cascades arrive, also through tables that are not replicated', async () => {
    const other = await openMariadb('mysql_source_parent');
    const cascade = 'on delete cascade on update cascade';
    await run(`create table ${NAME}_parent.org (id int primary key);
      create table team (org int, n int, primary key (org, n),
        foreign key (org) references ${NAME}_parent.org (id) ${cascade});
      create table seat (org int, n int, s int, primary key (org, n, s),
        foreign key (org, n) references team (org, n) ${cascade});
      create table badge (id int primary key, org int, n int,
        foreign key (org, n) references team (org, n) on delete set null on update cascade);
      insert into ${NAME}_parent.org values (1), (2); insert into team values (1, 1), (2, 1);
      insert into seat values (1, 1, 1), (1, 1, 2), (2, 1, 1);
      insert into badge values (1, 1, 1), (2, 2, 1)`);
    const { copied, rows, sync } = await start(['seat', 'badge']);
    copied();
    await other.pool.query('update org set id = 3 where id = 1; delete from org where id = 2');
    await sync.caughtUp();
    expect([rows('seat'), rows('badge')]).toEqual([
      ['3,1,1', '3,1,2'],
      ['1,3,1', '2,,'],
    ]);
    expect(copied()).toEqual([]);
    await syncs.pop()?.uninstall();
    expect((await other.pool.query('show triggers'))[0]).toEqual([]);
    await run('drop table badge, seat, team');
    await other.drop();
  });

  test.each([
    ['one cycle', '', []],
    ['two cycles', ', foreign key (b) references tree (id) on delete cascade', ['tree']],
  ])('a deep cascade arrives in a table with %s', async (_, second, copies) => {
    const chain = Array.from({ length: 12 }, (_, at) => `(${at + 1}, ${at || null}, null)`);
    await run(`drop table if exists tree; create table tree (id int primary key, a int, b int,
        foreign key (a) references tree (id) on delete cascade ${second});
      insert into tree values ${chain}`);
    const { copied, later, rows } = await start(['tree']);
    copied();
    await run('delete from tree where id = 2');
    await later();
    expect([rows('tree'), copied()]).toEqual([['1,,'], copies]);
  });

  test('a cascade arrives for a child that the snapshot of the application lacks', async () => {
    await run(`create table post (id int primary key); insert into post values (1);
      create table reply (id int primary key, post int,
        foreign key (post) references post (id) on delete cascade)`);
    const { rows, sync } = await start(['reply']);
    const early = await database.pool.getConnection();
    await early.query('start transaction with consistent snapshot');
    await run('insert into reply values (1, 1)');
    await sync.caughtUp();
    await early.query('delete from post; commit');
    early.release();
    await sync.caughtUp();
    expect(rows('reply')).toEqual([]);
  });

  test('an open transaction holds up neither the changes of others nor uninstall()', async () => {
    await run('create table busy (id int primary key); create table calm (id int primary key)');
    await start(['busy']);
    const { rows, sync } = await start(['calm']);
    const open = await database.pool.getConnection();
    await open.query('begin; insert into busy values (0)');
    try {
      await run(`insert into calm values ${Array.from({ length: 30 }, (_, at) => `(${at})`)}`);
      await sync.caughtUp();
      await sync.caughtUp();
      expect([rows('calm').length, sync.status().recentErrors]).toEqual([30, []]);
      await run('delete from calm');
      await syncs.pop()?.uninstall();
    } finally {
      await open.query('rollback').then(() => open.release());
    }
  });

  test('a trigger does not hide a deadlock from the application', async () => {
    await run(`create table cart (id int primary key); insert into cart values (1), (2);
      create table line (id int primary key, cart int, n int,
        foreign key (cart) references cart (id) on delete cascade);
      insert into line values (1, 1, 0), (2, 2, 0)`);
    await start(['line']);
    const sessions = [await database.pool.getConnection(), await database.pool.getConnection()];
    for (const [at, each] of sessions.entries()) {
      await each.query(`begin; update line set n = 1 where id = ${at + 1}`);
    }
    const outcomes = sessions.map((each, at) =>
      each.query(`delete from cart where id = ${2 - at}`).then(
        () => 0,
        (error) => error.errno,
      ),
    );
    expect((await Promise.all(outcomes)).sort()).toEqual([0, 1213]);
    for (const each of sessions) await each.query('rollback').then(() => each.release());
  });

  test.each([
    ['renamed', 'rename column id to other', 'rename column other to id'],
    ['dropped', 'drop column id', 'add column id int auto_increment primary key first'],
    ['retyped', 'modify id varchar(9)', 'modify id int'],
  ])('writes go on and arrive when the key column is %s for a while', async (_, there, back) => {
    await run(`drop table if exists moved; create table moved (id int primary key, n int);
      insert into moved values (1, 1), (2, 2)`);
    const { later, rows } = await start(['moved']);
    await run(`alter table moved ${there}; update moved set n = 3 where n = 1;
      delete from moved where n = 2; alter table moved ${back}`);
    await later();
    expect(rows('moved')).toEqual(['1,3']);
  });

  test('writes go on and arrive when the table of change records is dropped', async () => {
    await run('create table alone (id int primary key)');
    const { rows, sync } = await start(['alone']);
    await run('drop table coxswain_change; insert into alone values (1)');
    await sync.caughtUp();
    expect(rows('alone')).toEqual(['1']);
  });

  test('a truncated table is copied again, and the others are not', async () => {
    await run(`create table \`cut é\` (id int primary key); insert into \`cut é\` values (1), (2);
      create table whole (id int primary key)`);
    const { copied, later, rows } = await start(['cut é', 'whole']);
    copied();
    await run('truncate `cut é`; insert into `cut é` values (1)');
    await later();
    expect([rows('cut é'), copied()]).toEqual([['1'], ['cut é']]);
  });
});
