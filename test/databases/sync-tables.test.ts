// Tables that stay in step: what arrives, whatever the tables are like.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

describe.skipIf(server === undefined)('syncTables', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await openPair();
  });
  afterAll(() => pair.close());

  test('copies rows and follows inserts, updates, new keys, deletes and truncates', async () => {
    await pair.both('create table users (id int primary key, name text)');
    await pair.from.query("insert into users select g, 'n' || g from generate_series(1, 1000) g");
    await pair.to.query("insert into users values (3, 'old'), (5000, 'extra')");
    const sync = await pair.sync(['users'], { deletes: 'sweep' });
    await sync.caughtUp();
    expect(await pair.same('select * from users order by id')).toHaveLength(1000);
    await pair.from.query(`
      update users set id = id + 5000 where id < 10;
      update users set name = null where id = 20;
      delete from users where id between 30 and 40`);
    await sync.caughtUp();
    expect(await pair.same('select * from users order by id')).toHaveLength(989);
    await pair.from.query("truncate users; insert into users values (7, 'new')");
    await sync.caughtUp();
    expect(await pair.same('select * from users')).toEqual(['(7,new)']);
    expect(sync.status()).toMatchObject({ state: 'running', errorCount: 0, rejected: 0, lagMs: 0 });
    expect(sync.status().lastSyncTime).toBeInstanceOf(Date);
  });

  test('keeps odd names apart', async () => {
    await pair.both(`
      create schema "My.Shop";
      create table "My.Shop"."Order ""Items""" (
        "Key 1" text, "b.c" timestamptz, "__proto__" text, "constructor" int,
        primary key ("b.c", "Key 1"));
      create table "商品" ("名前" text primary key, "User's" text);
      create table "User" (id int primary key);
      create table "user" (id int primary key)`);
    const tables = ['My.Shop.Order "Items"', '商品', 'User', 'user'];
    const sync = await pair.sync(tables);
    await pair.from.query(`
      insert into "My.Shop"."Order ""Items""" values 
        ('a''\\"{,}', 'infinity', 'p', 1), ('', now(), '', 2);
      insert into "商品" values ('日本''\\', 'x'), ('NULL', 'NULL');
      insert into "User" values (1);
      insert into "user" values (2), (3)`);
    await sync.caughtUp();
    expect(await pair.same('select * from "My.Shop"."Order ""Items""" order by 1')).toHaveLength(2);
    expect(await pair.same('select * from "商品" order by 1')).toHaveLength(2);
    expect(await pair.same('select * from "User"')).toEqual(['(1)']);
    expect(await pair.same('select * from "user" order by 1')).toHaveLength(2);
  });

  test('keeps every digit and byte of every type', async () => {
    const columns: Readonly<Record<string, readonly [type: string, ...values: string[]]>> = {
      int8: ['int8', '9223372036854775807'],
      numeric: ['numeric', '1234567890123456789012345678901234567890.000100', 'NaN'],
      float8: ['float8', '0.1', '1.7976931348623157e308', 'NaN', '-0'],
      real: ['real', '0.1'],
      timestamptz: ['timestamptz', '2024-02-29 23:59:59.999999+05:45', 'infinity'],
      timestamp: ['timestamp', '-infinity'],
      date: ['date', '0044-03-15 BC'],
      interval: ['interval', '-1 mon -3 days 04:05:06.789'],
      bytea: ['bytea', '\\x00ff27225c'],
      json: ['json', '{"b":1,"a":12345678901234567890.10,"a":2}', 'null'],
      jsonb: ['jsonb', '{"n":12345678901234567890.123456789}', 'null'],
      text: ['text', 'a\t"q\' \\ {x,y} 😀\n', '', 'NULL'],
      texts: ['text[]', '{a,NULL,"NULL","x,y","",NULL}'],
      bounds: ['int4[]', '[0:1]={7,8}', '{{1,2},{3,4}}'],
      mood: ['mood', 'ok'],
      domain: ['posint', '5'],
      composite: ['pair', '(1,"a b")'],
      range: ['tstzrange', '["2024-01-01 00:00:00+00",infinity)'],
      char: ['char(5)', 'ab'],
      single: ['"char"', 'x'],
      bits: ['bit(4)', '0101'],
      inet: ['inet', '10.0.0.0/8'],
      money: ['money', '$1,234.56'],
      vector: ['tsvector', "'a':1A 'b'"],
      point: ['point', '(1.5,2)'],
      uuid: ['uuid', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'],
      boolean: ['bool', 'f'],
      time: ['timetz', '04:05:06.7+02'],
      xml: ['xml', '<a>1</a>'],
    };
    const entries = Object.entries(columns);
    await pair.both(`
      create type mood as enum ('ok', 'bad');
      create domain posint as int check (value > 0);
      create type pair as (x int, y text);
      create table types (id int primary key, ${entries
        .map(([name, [type]]) => `"${name}" ${type}`)
        .join(', ')})`);
    const sync = await pair.sync(['types']);
    // Settings that change how values are written as text.
    const client = await pair.from.connect();
    await client.query("set datestyle = 'German'; set intervalstyle = 'sql_standard'");
    await client.query("set timezone = 'Asia/Kathmandu'; set extra_float_digits = 0");
    await client.query('insert into types values (0)');
    let id = 0;
    for (const [name, [type, ...values]] of entries) {
      for (const value of values) {
        const text = `insert into types (id, "${name}") values ($1, $2::text::${type})`;
        await client.query(text, [++id, value]);
      }
    }
    client.release(true);
    await sync.caughtUp();
    expect(await pair.same('select * from types order by id')).toHaveLength(id + 1);
    // A copy takes another way, and one into a table with some of the rows a third one.
    for (const rest of ['truncate types', 'delete from types where id % 2 = 0']) {
      await pair.to.query(rest);
      await sync.copy();
      await sync.caughtUp();
      expect(await pair.same('select * from types order by id')).toHaveLength(id + 1);
    }
  });

  test('takes a key of any type, whatever the settings of the writer are', async () => {
    await pair.both(`create table moments (
      at timestamptz, day date, size float8, span interval, code bytea,
      primary key (at, day, size, span, code))`);
    const sync = await pair.sync(['moments']);
    const row =
      "'2024-02-01 10:00+02', '2024-02-01', 0.1::float8 + 0.2, '-1 day 2 hours', '\\x00ff'";
    const writer = await pair.from.connect();
    await writer.query(`
      set datestyle = 'SQL, DMY'; set extra_float_digits = 0; set intervalstyle = 'sql_standard';
      set bytea_output = 'escape'; insert into moments values (${row})`);
    writer.release(true);
    await sync.caughtUp();
    expect(await pair.same('select * from moments')).toHaveLength(1);
  });

  test('follows a key that is deferrable, or is only written in another way', async () => {
    await pair.from.query('create table sizes (size numeric primary key deferrable)');
    await pair.to.query('create table sizes (size numeric primary key)');
    await pair.from.query('insert into sizes values (1.0), (2.0)');
    const sync = await pair.sync(['sizes']);
    await sync.caughtUp();
    await pair.from.query('update sizes set size = size + 1.00');
    await sync.caughtUp();
    expect(await pair.same('select * from sizes order by 1')).toEqual(['(2.00)', '(3.00)']);
  });

  test('misses nothing of a transaction that was open for long', async () => {
    await pair.both('create table late (id int primary key)');
    const sync = await pair.sync(['late']);
    const slow = await pair.from.connect();
    await slow.query('begin; insert into late values (1)');
    await pair.from.query('insert into late values (2)');
    await sync.caughtUp();
    expect((await pair.to.query('select id from late')).rows).toEqual([{ id: 2 }]);
    await slow.query('commit');
    slow.release();
    await sync.caughtUp();
    expect(await pair.same('select * from late order by id')).toHaveLength(2);
  });

  test('keeps rows that an older transaction wrote after a truncate', async () => {
    await pair.both('create table emptied (id int primary key)');
    await pair.from.query('insert into emptied values (-1)');
    // It does not look by itself, so that all of this is read at once.
    const sync = await pair.sync(['emptied'], { pollMs: 3_600_000 });
    await sync.caughtUp();
    const older = await pair.from.connect();
    await older.query('begin; select pg_current_xact_id()');
    await pair.from.query('truncate emptied');
    // More than one page of changes.
    await older.query('insert into emptied select generate_series(1, 3000); commit');
    older.release();
    await sync.caughtUp();
    expect(await pair.same('select * from emptied order by id')).toHaveLength(3000);
  });

  test('continues after a restart with what has changed since', async () => {
    await pair.both('create table paused (id int primary key, name text)');
    const first = await pair.sync(['paused']);
    await pair.from.query("insert into paused values (1, 'a'), (2, 'b')");
    await first.caughtUp();
    await first.close();
    await expect(first.caughtUp()).rejects.toMatchObject({ code: 'ERR_CLOSED' });
    await pair.from.query("delete from paused where id = 1; insert into paused values (3, 'c')");
    const second = await pair.sync(['paused']);
    await second.caughtUp();
    expect(await pair.same('select * from paused order by id')).toEqual(['(2,b)', '(3,c)']);
    // Only the two changes, not a new copy.
    expect(second.status().recordsSynced).toBe(2);
  });

  test('gives tables and columns other names, and leaves columns out', async () => {
    await pair.from.query('create table staff (id int primary key, name text, salary int)');
    await pair.to.query(`create schema crm;
      create table crm.people (id int primary key, full_name text, note text default 'new')`);
    const sync = await pair.sync([
      { from: 'staff', to: 'crm.people', columns: { name: 'full_name' } },
    ]);
    await pair.from.query("insert into staff values (1, 'Ann', 7)");
    await sync.caughtUp();
    await pair.to.query("update crm.people set note = 'kept'");
    await pair.from.query("update staff set name = 'Anna'");
    await sync.caughtUp();
    const { rows } = await pair.to.query('select * from crm.people');
    expect(rows).toEqual([{ id: 1, full_name: 'Anna', note: 'kept' }]);
  });

  test('removes everything that it has installed', async () => {
    await pair.both('create table gone (id int primary key)');
    const sync = await pair.sync(['gone']);
    await sync.uninstall();
    const triggers = "select from pg_trigger where tgrelid = 'gone'::regclass";
    expect((await pair.from.query(triggers)).rowCount).toBe(0);
    const streams = "select from coxswain.cursor where stream like '%gone%'";
    expect((await pair.to.query(streams)).rowCount).toBe(0);
  });
});
