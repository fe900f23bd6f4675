// Tables of SQLite that have their copy in SQLite.
import { renameSync } from 'node:fs';
import { fromSqlite, type SyncTablesOptions, syncTables, type TableSync } from 'coxswain/databases';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { drained } from '../support/databases/drained.ts';
import {
  createFolder,
  type OpenSqlite,
  type SqliteFolder,
  sqliteDrivers,
} from '../support/databases/sqlite.ts';

describe.each(sqliteDrivers)('syncTables with $name', ({ open }) => {
  let folder: SqliteFolder;
  let from: OpenSqlite;
  let to: OpenSqlite;
  let syncs: TableSync[] = [];
  beforeEach(() => {
    folder = createFolder();
    from = open(folder.path('from.db'));
    to = open(folder.path('to.db'));
  });
  afterEach(async () => {
    await Promise.all(syncs.map((sync) => sync.close()));
    syncs = [];
    from.close();
    to.close();
    folder.remove();
  });

  const both = (statements: string) => {
    from.exec(statements);
    to.exec(statements);
  };
  const follow = async (tables: SyncTablesOptions['tables'], more: object = {}) => {
    const options = { from: fromSqlite(from), to: fromSqlite(to), tables, ...more };
    const sync = await syncTables(options);
    syncs.push(sync);
    return sync;
  };
  /** Every value with its type, so that 5 and '5' differ. */
  const rows = (database: OpenSqlite, table: string, columns: readonly string[]) => {
    const all = columns.map((each) => `quote(${each}) || ' ' || typeof(${each})`).join(`||', '||`);
    return database
      .prepare(`select ${all} as row from ${table} order by 1`)
      .all()
      .map((row) => String(Reflect.get(row as object, 'row')));
  };
  const same = (table: string, columns: readonly string[]) => {
    expect(rows(to, table, columns)).toEqual(rows(from, table, columns));
    return rows(to, table, columns);
  };

  test('copies rows and follows inserts, updates, new keys and deletes', async () => {
    both('create table users (id integer, part text, name text, primary key (id, part))');
    from.exec(`with recursive g(n) as (select 1 union all select n + 1 from g where n < 1000)
      insert into users select n, 'a', 'n' || n from g`);
    to.exec("insert into users values (3, 'a', 'old'), (5000, 'x', 'extra')");
    const sync = await follow(['users'], { deletes: 'sweep' });
    await sync.caughtUp();
    expect(same('users', ['id', 'part', 'name'])).toHaveLength(1000);
    from.exec(`update users set part = 'A' where id = 1; update users set id = -id where id < 10;
      delete from users where id between 20 and 998; update users set name = null where id = 999`);
    await sync.caughtUp();
    expect(same('users', ['id', 'part', 'name'])).toHaveLength(21);
    from.exec("delete from users; insert into users values (7, 'x', 'new')");
    await sync.caughtUp();
    expect(same('users', ['id', 'part', 'name'])).toHaveLength(1);
    expect(sync.status()).toMatchObject({ state: 'running', errorCount: 0, rejected: 0, lagMs: 0 });
  });

  test('keeps every value and its type', async () => {
    both(`create table kinds (id integer primary key, n integer, d decimal(10, 2), r real, t text,
      b blob, x)`);
    from.exec(`insert into kinds values
      (9223372036854775807, -9223372036854775808, 12.5, 0.1, '007', x'00ff5c27', 5),
      (9007199254740993, 'seven', 'n/a', 1.7976931348623157e308, '\\x00ff', '\\x00ff', '5'),
      (1, x'31', 9e999, -9e999, x'41', 0.30000000000000004, 5.0),
      (2, 1.5, 'Infinity', 3, '', x'', '\\t5'),
      (3, null, null, null, null, null, null),
      (4, ' x ', '1e', 1e-320, 'a' || char(0) || 'b', cast(x'ff41' as text), '😀 '' " \\')`);
    const sync = await follow(['kinds']);
    await sync.caughtUp();
    expect(await sync.rejected()).toEqual([]);
    const columns = ['id', 'n', 'd', 'r', 't', 'b', 'x', 'hex(t)', 'hex(b)'];
    expect(same('kinds', columns)).toHaveLength(6);
    // The same, as changes.
    to.exec('delete from kinds');
    from.exec('update kinds set id = id');
    await sync.caughtUp();
    expect(same('kinds', columns)).toHaveLength(6);
  });

  test('loses no row that insert or replace, or update or replace, has pushed out', async () => {
    from.exec(`create table mail (id integer primary key, email text unique, nick text, age int);
      create unique index nicks on mail (lower(nick) desc /* ) */) where age > 0;
      create table single (id integer primary key, "a""b" text);
      create unique index one on single ((1)); create unique index two on single (lower("a""b"));
      create table loose (k text collate nocase primary key)`);
    to.exec(`create table mail (id integer primary key, email text, nick text, age int);
      create table single (id integer primary key, "a""b" text);
      create table loose (k text collate nocase primary key)`);
    const sync = await follow(['mail', 'loose', 'single']);
    from.exec(`insert into mail values (1, 'a', 'x', 1), (2, 'b', 'y', 1), (3, 'c', 'z', 1),
      (4, 'd', 'Q', 0), (5, 'e', 'w', 1); insert into loose values ('a');
      insert into single values (1, 'x')`);
    await sync.caughtUp();
    expect(same('mail', ['id', 'email'])).toHaveLength(5);
    from.exec(`insert or replace into mail values (6, 'a', null, 1), (7, 'f', 'Y', 1);
      update or replace mail set email = 'c' where id = 5; replace into loose values ('A');
      replace into single values (2, 'y')`);
    await sync.caughtUp();
    expect(same('mail', ['id', 'email'])).toHaveLength(4);
    expect(same('loose', ['k'])).toEqual(["'A' text"]);
    expect(same('single', ['id'])).toEqual(['2 integer']);
  });

  test('keeps odd names apart, without row numbers and with rows that a key deletes', async () => {
    both(`create table "Order ""Items""" ("Key 1" text, "b.c" blob, "__proto__" text, "it's" int,
        primary key ("b.c", "Key 1")) without rowid;
      create table "drop table x; --" (id integer primary key,
        parent int references "drop table x; --" on delete cascade) strict`);
    const sync = await follow(['Order "Items"', 'drop table x; --']);
    from.exec(`insert into "Order ""Items""" values ('a''"', x'00', 'p', 1), ('', 'b', null, 2);
      insert into "drop table x; --" values (1, null), (2, 1), (3, 2), (4, null)`);
    await sync.caughtUp();
    expect(same('"Order ""Items"""', ['"Key 1"', '"b.c"', '"__proto__"'])).toHaveLength(2);
    from.exec('pragma foreign_keys = on; delete from "drop table x; --" where id = 1');
    await sync.caughtUp();
    expect(same('"drop table x; --"', ['id'])).toEqual(['4 integer']);
  });

  test('waits while others have locked the databases, and loses nothing', async () => {
    both('create table busy (id integer primary key, v int)');
    from.exec('insert into busy values (1, 1)');
    const sync = await follow(['busy']);
    await sync.caughtUp();
    const others = [open(folder.path('from.db')), open(folder.path('to.db'))];
    for (const other of others) other.exec('begin exclusive');
    others[0]?.exec('update busy set v = 2; insert into busy values (2, 2)');
    let isDone = false;
    const waiting = sync.caughtUp().then(() => {
      isDone = true;
    });
    const turn = () => new Promise((resolve) => setImmediate(resolve));
    for (let turns = 0; turns < 100; turns++) await turn();
    expect(isDone).toBe(false);
    others[0]?.exec('commit');
    for (let turns = 0; turns < 100; turns++) await turn();
    expect(isDone).toBe(false);
    others[1]?.exec('commit');
    await waiting;
    expect(same('busy', ['id', 'v'])).toHaveLength(2);
    for (const other of others) other.close();
  });

  test('never takes part in a transaction of the application', async () => {
    both('create table own (id integer primary key)');
    const sync = await follow(['own']);
    await sync.caughtUp();
    for (const end of ['rollback', 'commit']) {
      from.exec('begin; insert into own values (1)');
      to.exec('begin; create table if not exists notes (n int); insert into notes values (1)');
      const waiting = sync.caughtUp();
      for (let turns = 0; turns < 50; turns++) await new Promise((next) => setImmediate(next));
      from.exec(end);
      to.exec(end);
      await waiting;
      expect(same('own', ['id'])).toHaveLength(end === 'commit' ? 1 : 0);
    }
    expect(rows(to, 'notes', ['n'])).toHaveLength(1);
  });

  test('reports rows whose key contains null, and copies the others', async () => {
    both('create table loose (a text, b text, primary key (a, b))');
    from.exec(
      `insert into loose values (null, 'x'), (null, 'x'), ('a', null), ('a', 'b'), ('c', 'd')`,
    );
    const sync = await follow(['loose']);
    await drained(sync);
    expect(rows(to, 'loose', ['a'])).toEqual(["'a' text", "'c' text"]);
    expect(await sync.rejected()).toMatchObject([
      { key: { a: 'a', b: null }, code: 'SQLITE_CONSTRAINT_NOTNULL' },
      { key: { a: null, b: 'x' } },
    ]);
    from.exec("delete from loose where a is null; update loose set b = 'e' where b is null");
    await drained(sync);
    expect(same('loose', ['a', 'b'])).toHaveLength(3);
    expect(sync.status().rejected).toBe(0);
  });

  test('writes all rows but those that the target would change or refuse', async () => {
    from.exec('create table mail (id integer primary key, email text, code text, n)');
    to.exec(`create table mail (id integer primary key, email text unique on conflict replace,
      code integer, n real)`);
    const sync = await follow(['mail']);
    from.exec(`insert into mail values (1, 'a', '7', 1), (2, 'b', '8', 2), (3, 'a', 'x', 3),
      (4, 'd', '007', 4), (5, 'e', 'y', 9007199254740993)`);
    await drained(sync);
    expect(rows(to, 'mail', ['id', 'email'])).toHaveLength(2);
    expect(await sync.rejected()).toMatchObject([
      { key: { id: '3' }, code: 'SQLITE_CONSTRAINT_UNIQUE' },
      { key: { id: '4' }, message: expect.stringContaining('"code" would change the value 007') },
      { key: { id: '5' }, message: expect.stringContaining('9007199254740993') },
    ]);
    // Two rows exchange their values, one is in order now, and one is as wrong as before.
    from.exec(`update mail set email = 'c' where id = 3; update mail set code = '08' where id = 4;
      update mail set email = case id when 1 then 'b' else 'a' end where id < 3`);
    await drained(sync);
    expect(rows(to, 'mail', ['id', 'email'])).toEqual([
      "1 integer, 'b' text",
      "2 integer, 'a' text",
      "3 integer, 'c' text",
    ]);
    expect(sync.status()).toMatchObject({ rejected: 2, errorCount: 0 });
  });

  test('copies again after a restore, and after a table was created anew', async () => {
    both('create table kept (id integer primary key, v text)');
    from.exec("insert into kept values (1, 'a')");
    const first = await follow(['kept']);
    await first.caughtUp();
    from.exec(`vacuum into '${folder.path('backup.db')}'`);
    from.exec("update kept set v = 'lost' where id = 1; insert into kept values (2, 'lost')");
    await first.caughtUp();
    await first.close();
    from.close();
    renameSync(folder.path('backup.db'), folder.path('from.db'));
    from = open(folder.path('from.db'));
    // As many changes as were lost.
    from.exec("insert into kept values (3, 'b'); insert into kept values (4, 'c')");
    for (const _ of [1, 2]) await expect(follow(['kept'])).rejects.toThrow('an older state');
    const second = await follow(['kept'], { onLost: 'resync' });
    await second.caughtUp();
    expect(same('kept', ['id', 'v'])).toHaveLength(3);
    to.exec('alter table kept add column w int');
    from.exec(`create table new_kept (id integer primary key, v text, w int default 5);
      insert into new_kept (id, v) select id, v || '!' from kept;
      drop table kept; alter table new_kept rename to kept; delete from kept where id = 3`);
    await second.caughtUp();
    expect(same('kept', ['id', 'v'])).toHaveLength(2);
  });

  test('continues after a pause, refuses the process before it, and leaves nothing', async () => {
    both('create table pause (id integer primary key, v int)');
    from.exec('insert into pause values (1, 1), (2, 2)');
    const first = await follow(['pause']);
    await first.caughtUp();
    from.exec('update pause set v = 3 where id = 1');
    // Only a copy would write this row again.
    to.exec('update pause set v = 0 where id = 2');
    const second = await follow(['pause']);
    from.exec('update pause set v = 4 where id = 1');
    await second.caughtUp();
    await expect(first.caughtUp()).rejects.toMatchObject({ code: 'ERR_FENCED' });
    expect(rows(to, 'pause', ['id', 'v'])).toEqual([
      '1 integer, 4 integer',
      '2 integer, 0 integer',
    ]);
    await second.uninstall();
    for (const database of [from, to]) {
      const text = "select name from sqlite_schema where name like '%coxswain%'";
      expect(database.prepare(text).all()).toEqual([]);
    }
  });

  test('refuses what it cannot follow or write, and says what helps', async () => {
    from.exec(`create table keyless (a int); create table fine (id integer primary key, n int);
      create view seen as select * from fine; create virtual table words using fts5 (a);
      create table strange (id integer primary key)`);
    to.exec(`create table strange (id int, other int not null);
      create table loose (id text collate nocase primary key, n int)`);
    const refused = async (tables: SyncTablesOptions['tables'], message: string) => {
      const error = await follow(tables).catch((reason: unknown) => reason);
      expect(error).toMatchObject({ code: 'ERR_SCHEMA' });
      expect(String(error)).toContain(message);
      return String(error);
    };
    await refused(['nowhere'], 'nowhere does not exist');
    await refused(['keyless'], 'has no primary key');
    await refused(['seen'], 'seen is a view');
    await refused(['words'], 'words is a virtual table');
    await refused([{ from: 'fine', columns: ['m'] }], 'has no column m');
    const index = await refused(['strange'], 'create unique index');
    to.exec(index.split('source: ')[1] ?? '');
    await refused(['strange'], 'needs a value for other');
    await refused([{ from: 'fine', to: 'loose' }], 'compares its key by NOCASE');
    const create = await refused(['fine'], 'create table "fine"');
    to.exec((create.split('not exist: ')[1] ?? '').replace(', "n" INT', ''));
    const alter = await refused(['fine'], 'alter table "fine" add column "n" INT');
    to.exec(alter.split('run this: ')[1] ?? '');
    await follow(['fine']);
    const itself = { to: fromSqlite(from) };
    await expect(follow(['fine'], itself)).rejects.toThrow('is itself a source');
    await expect(follow(['fine'], { capture: 'timestamps' })).rejects.toThrow('for SQLite');
    const readOnly = open(folder.path('from.db'), true);
    const error = await follow(['fine'], { to: fromSqlite(readOnly), from: fromSqlite(to) }).catch(
      (reason: unknown) => reason,
    );
    expect(error).toMatchObject({ code: 'ERR_DATABASE', retryable: false });
    expect(String(error)).toContain(`from.db: attempt to write a readonly database`);
    readOnly.close();
    expect(() => fromSqlite({} as OpenSqlite)).toThrow('a Database of better-sqlite3');
  });
});
