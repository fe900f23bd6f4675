// What holds for a source in every dialect: conditions, keys without a primary key, odd names, wide
// tables, and migrations while the stream runs.
import {
  fromMysql2,
  fromPg,
  fromSqlite,
  type SyncTablesOptions,
  syncTables,
  type TableSync,
} from 'coxswain/databases';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { createSource } from '../../src/databases/create-source.ts';
import { readTableOptions } from '../../src/databases/shared/table-options.ts';
import { silentLogger, systemClock } from '../../src/host/index.ts';
import { createMemoryTarget, type FollowOptions, follow } from '../support/databases/followed.ts';
import { mariadb, openMariadb } from '../support/databases/mariadb.ts';
import { openPair, server } from '../support/databases/pair.ts';
import { sqliteDrivers } from '../support/databases/sqlite.ts';

interface Database {
  readonly from: SyncTablesOptions['from'];
  /** Names are in double quotes. */
  run(statements: string): Promise<unknown>;
  countTriggers(table: string): Promise<number>;
  /** Locks a table against readers. Resolves with a function that unlocks it. */
  lock?(table: string): Promise<() => Promise<void>>;
  close(): Promise<unknown>;
}

async function openPostgres(): Promise<Database> {
  const { close, from } = await openPair();
  const text = 'select from pg_trigger where tgrelid = $1::regclass';
  return {
    from: fromPg(from),
    run: (statements) => from.query(statements),
    countTriggers: async (table) => (await from.query(text, [table])).rows.length,
    lock: async (table) => {
      const client = await from.connect();
      await client.query(`begin; lock table ${table}`);
      return () => client.query('commit').then(() => client.release());
    },
    close,
  };
}

async function openMysql(): Promise<Database> {
  const { drop, pool } = await openMariadb('source_migrations');
  const mode = "set sql_mode = 'ANSI_QUOTES,NO_BACKSLASH_ESCAPES,STRICT_ALL_TABLES'";
  pool.pool.on('connection', (connection) => connection.query(mode));
  return {
    from: fromMysql2(pool),
    run: (statements) => pool.query(statements),
    countTriggers: async (table) =>
      Object((await pool.query(`show triggers like '${table}'`))[0]).length,
    lock: async (table) => {
      const connection = await pool.getConnection();
      // A migration that waits for a reader blocks all later readers.
      await connection.query(`begin; select * from ${table}`);
      const statement = `alter table ${table} comment 'migrated'`;
      const altered = pool.query(statement);
      const text = `select 1 from information_schema.processlist
        where info = ? and state like 'Waiting for table metadata lock'`;
      const waiting = async () => (await pool.query(text, [statement]))[0];
      await expect.poll(waiting, { timeout: 60_000 }).toHaveLength(1);
      return async () => {
        await connection.query('commit');
        connection.release();
        await altered;
      };
    },
    close: drop,
  };
}

const DIALECTS = [
  { name: 'PostgreSQL', isPresent: server !== undefined, open: openPostgres },
  { name: 'MariaDB or MySQL', isPresent: mariadb !== undefined, open: openMysql },
  ...sqliteDrivers.map((driver) => ({
    name: `SQLite (${driver.name})`,
    isPresent: true,
    open: async (): Promise<Database> => {
      const file = driver.open(':memory:');
      const text = "select 1 from sqlite_schema where type = 'trigger' and tbl_name = ?";
      return {
        from: fromSqlite(file),
        run: async (statements) => file.exec(statements),
        countTriggers: async (table) => file.prepare(text).all(table).length,
        close: async () => file.close(),
      };
    },
  })),
];

const { signal } = new AbortController();

/** The binary log has its tests in `binlog.slow.test.ts`. */
const capture = 'triggers';

for (const { isPresent, name, open } of DIALECTS) {
  describe.skipIf(!isPresent)(`a source in ${name}`, () => {
    let database: Database;
    const syncs: TableSync[] = [];
    beforeAll(async () => {
      database = await open();
    });
    afterEach(async () => {
      for (const sync of syncs.splice(0)) await sync.uninstall();
    });
    afterAll(() => database.close());
    const run = (statements: string) => database.run(statements);
    const start = async (tables: FollowOptions['tables'], more: Partial<FollowOptions> = {}) => {
      const followed = await follow({ from: database.from, capture, tables, ...more });
      syncs.push(followed.sync);
      return followed;
    };
    const sourceOf = (tables: readonly string[]) => {
      const options = { from: database.from, to: createMemoryTarget().sink, capture, tables };
      const parts = { clock: systemClock, install: true, logger: silentLogger };
      return createSource(options, readTableOptions(tables), parts);
    };

    test('replicates the rows that match, and copies again for another condition', async () => {
      await run(`create table orders (id int primary key, n int, c0 varchar(20));
        insert into orders values (1, 1, 'a'), (2, 2, 'x'' or ''1''=''1\\'), (3, 1, null)`);
      const target = createMemoryTarget();
      const startWhere = (where: string | Record<string, string | number | null>) =>
        start([{ from: 'orders', columns: ['id'], where }], { target, name: 'orders' });
      const first = await startWhere('orders.n = 1 -- one customer');
      await run('insert into orders (id, n) values (4, 1), (5, 2)');
      await run('update orders set n = 3 where id = 3');
      await first.sync.caughtUp();
      expect(target.rows('orders')).toEqual(['1', '4']);
      await first.sync.close();
      await (await startWhere({ c0: "x' or '1'='1\\" })).sync.close();
      expect(target.rows('orders')).toEqual(['2']);
      await startWhere({ n: 3, c0: null });
      expect(target.rows('orders')).toEqual(['3']);
    });

    test.each(['nothing = 1', 'id =', 'count(*) > 0', 'true); delete from kept; --', { no: 1 }])(
      'refuses the condition %j at the start',
      async (where) => {
        await run('create table if not exists kept (id int primary key)');
        const to = createMemoryTarget().sink;
        const starting = syncTables({ from: database.from, to, tables: [{ from: 'kept', where }] });
        const refusal = { code: 'ERR_SCHEMA', message: expect.stringContaining('where') };
        await expect(starting).rejects.toMatchObject(refusal);
      },
    );

    test('takes a unique index on not-null columns for the key', async () => {
      await run(`create table tags (note int, a int not null, b int not null, unique (note));
        create unique index pair on tags (a, b); insert into tags values (1, 1, 1), (null, 1, 2)`);
      const { rows, sync } = await start(['tags']);
      await run('update tags set b = 3 where b = 1; insert into tags values (null, 2, 2)');
      await run('delete from tags where a = 1 and b = 2');
      await sync.caughtUp();
      expect(rows('tags')).toEqual([',2,2', '1,1,3']);
    });

    test.each(['$capture$', "it's \\ ? :x $1 %", '__proto__'])('takes the name %s', async (odd) => {
      await run(
        `create table "${odd}" ("${odd}" int primary key); insert into "${odd}" values (1)`,
      );
      const { rows, sync } = await start([odd]);
      await run(`update "${odd}" set "${odd}" = 2`);
      await sync.caughtUp();
      expect(rows(odd)).toEqual(['2']);
    });

    test('follows a table with 1,000 columns', async () => {
      const columns = Array.from({ length: 999 }, (_, at) => `c${at} smallint default 1`);
      await run(`create table wide (id int primary key, ${columns})`);
      const { rows, sync } = await start(['wide']);
      await run('insert into wide (id) values (1), (2); delete from wide where id = 2');
      await sync.caughtUp();
      expect(rows('wide')).toEqual([Array(1000).fill(1).join()]);
    });

    test('finds its rows by keys in the spelling of another database', async () => {
      const uuid = 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11';
      await run(`create table spelled (flag smallint, n bigint, u varchar(36), at varchar(30),
          primary key (flag, n, u, at));
        insert into spelled
          values (1, 9007199254740993, upper('${uuid}'), '2024-03-01T10:00:00.000Z')`);
      const source = sourceOf(['spelled']);
      await source.describe(signal);
      const key = { flag: 'true', n: '9007199254740993.00', u: uuid, at: '2024-03-01 10:00:00+00' };
      const others = [{ flag: 'f' }, { n: 'abc' }, { n: '9007199254740992' }, { at: '2024-03-01' }];
      const missing = others.map((other) => ({ table: 'spelled', key: { ...key, ...other } }));
      expect(await source.findMissing([{ table: 'spelled', key }, ...missing], signal)).toEqual(
        missing.map((each) => ({ type: 'delete', ...each })),
      );
    });

    test('sets a renamed table aside, and copies it when it is back', async () => {
      await run('create table away (id int primary key); create table stays (id int primary key)');
      const source = sourceOf(['away', 'stays']);
      const reopen = async (cursor?: string) => {
        const { suspended } = await source.describe(signal, { isPartial: true });
        return { suspended, ...(await source.open(cursor, 'aside', signal)) };
      };
      const first = await reopen();
      await source.checkLayout?.(signal);
      await run('alter table away rename to elsewhere');
      await run('insert into elsewhere values (1); insert into stays values (1)');
      await expect(source.checkLayout?.(signal)).rejects.toMatchObject({ retryable: true });
      const second = await reopen(first.cursor);
      expect(second).toMatchObject({ suspended: [{ table: 'away' }], incomplete: [] });
      const { changes, to } = await source.read(signal);
      expect(changes).toMatchObject([{ table: 'stays' }]);
      await source.checkLayout?.(signal);
      await run('alter table elsewhere rename to away');
      await expect(source.checkLayout?.(signal)).rejects.toMatchObject({ retryable: true });
      const third = await reopen(to);
      expect(third).toMatchObject({ suspended: [], incomplete: ['away'] });
      await run('drop table stays');
      await source.forget(third.cursor, signal);
      expect(await database.countTriggers('away')).toBe(0);
    });

    test('lets another table overtake a long backlog', async () => {
      const long = name.startsWith('MariaDB') ? 'longtext' : 'text';
      await run(`create table bulk (id int primary key, body ${long});
        create table urgent (id int primary key)`);
      const source = sourceOf(['bulk', 'urgent']);
      await source.describe(signal);
      const { cursor } = await source.open(undefined, 'backlog', signal);
      const digits = Array.from({ length: 10 }, (_, at) => `select ${at} as n`).join(' union ');
      // Long rows make for short batches, except in SQLite.
      const [names, body] = name.startsWith('SQLite')
        ? ['abcde', 0]
        : ['ab', "repeat('x', 1000000)"];
      const from = [...names].map((each) => `(${digits}) ${each}`);
      const id = [...names].map((each, at) => `${each}.n * ${10 ** at}`).join(' + ');
      await run(`insert into bulk select ${id}, ${body} from ${from};
        insert into urgent values (1)`);
      let read = await source.read(signal);
      while (!read.changes.some(({ table }) => table === 'urgent'))
        read = await source.read(signal);
      expect(read.isComplete).toBe(false);
      await source.forget(cursor, signal);
    });

    test.skipIf(name.startsWith('SQLite'))('lets other tables pass a locked one', async () => {
      await run('create table shut (id int primary key); create table free (id int primary key)');
      const source = sourceOf(['shut', 'free']);
      await source.describe(signal);
      const { cursor } = await source.open(undefined, 'locked', signal);
      await run('insert into shut values (1); insert into free values (1)');
      const unlock = await database.lock?.('shut');
      const passed = await source.read(signal).finally(unlock);
      expect(passed).toMatchObject({ changes: [{ table: 'free' }], isComplete: false });
      const { changes, isComplete } = await source.read(signal);
      expect([changes[0]?.table, isComplete]).toEqual(['shut', true]);
      await source.forget(cursor, signal);
    });

    test('lets the application write after its key column was renamed', async () => {
      await run('create table users (user_id int primary key); insert into users values (1)');
      const { copied, later, sync } = await start(['users']);
      copied();
      await sync.pause();
      await run('alter table users rename column user_id to id');
      await run('insert into users values (2); update users set id = id + 2; delete from users');
      sync.resume();
      await later();
      expect(copied()).toEqual(['users']);
    });

    test('removes the triggers of a table that no stream has in its list', async () => {
      for (const table of 'xyz') await run(`create table ${table} (id int primary key)`);
      const target = createMemoryTarget();
      await (await start(['x', 'y', 'z'], { target, name: 'one' })).sync.close();
      const other = await start(['y']);
      const { sync } = await start(['z'], { target, name: 'one' });
      expect(await database.countTriggers('x')).toBe(0);
      await sync.uninstall();
      expect(await database.countTriggers('z')).toBe(0);
      for (const table of 'xyz') await run(`insert into ${table} values (1)`);
      await other.sync.caughtUp();
      expect(other.rows('y')).toEqual(['1']);
    });

    test('warns once of a stream that a changed list has left behind', async () => {
      await run('create table one (id int primary key); create table two (id int primary key)');
      await (await start(['one'])).sync.close();
      const { later, warnings } = await start(['one', 'two']);
      await later();
      expect(warnings).toEqual([]);
      const earlier = name.startsWith('SQLite') ? '2.0 / 1440' : "interval '2' minute";
      const readers = name === 'PostgreSQL' ? 'coxswain.reader' : 'coxswain_reader';
      await run(`update ${readers} set seen_at = seen_at - ${earlier}`);
      await later();
      await later();
      expect(warnings).toEqual([
        expect.stringMatching(/one"+ with the id \S+ is not running.*uninstall\(\)/),
      ]);
    });
  });
}
