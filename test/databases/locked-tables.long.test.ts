// A table that is locked in the source does not hold up the others.
import { describe, expect, test } from 'vitest';
import { drained } from '../support/databases/drained.ts';
import { lacks, numberedRows, useSides } from '../support/databases/two-sides.ts';

const open = useSides('locked', ['postgres', 'mariadb']);
const patiently = { timeout: 40_000, interval: 10 };

const LOCKS = {
  postgres: async (pool, table: string) => {
    const client = await pool.connect();
    await client.query(`begin; lock table ${table}`);
    return () => client.query('commit').then(() => client.release());
  },
  // A migration that waits for a reader blocks all later readers.
  mariadb: async (pool, table: string) => {
    const reader = await pool.getConnection();
    await reader.query(`begin; select * from ${table}`);
    const statement = `alter table ${table} comment 'migrated'`;
    const altered = pool.query(statement);
    const text = `select 1 from information_schema.processlist
      where info = ? and state like 'Waiting for table metadata lock'`;
    const waiting = async () => (await pool.query(text, [statement]))[0];
    await expect.poll(waiting, patiently).toHaveLength(1);
    return async () => {
      await reader.query('commit');
      reader.release();
      await altered;
    };
  },
};

async function twoTables(dialect: string, targetCheck = 'true') {
  const { from, sync, table, to } = open(dialect, 'postgres');
  const [locked, free] = [`${table}_a`, `${table}_b`];
  const time = dialect === 'postgres' ? ', updated_at timestamptz not null default now()' : '';
  for (const name of [locked, free]) {
    await from.run(`create table ${name} (id int primary key, v text${time})`);
    await to.run(`create table ${name} (id int primary key check (${targetCheck}), v text${time})`);
    await from.run(`insert into ${name} (id, v) values ${numberedRows(1, 3)}`);
  }
  return {
    from,
    to,
    locked,
    free,
    ids: async (name) => (await to.rows(`select id from ${name} order by 1`)).flat(),
    start: (options = {}) => sync([locked, free], options),
    /** Runs `work` while the first table is locked. */
    whileLocked: async (work) => {
      const unlock = await LOCKS[dialect](from.pool, locked);
      await work().finally(unlock);
    },
  };
}

describe.each(['postgres', 'mariadb'])('while a table in %s is locked', (dialect) => {
  test.skipIf(lacks('postgres', dialect)).each(['sweep', 'keep'])(
    'its copy (%s) waits, and the other table is copied and followed',
    async (deletes) => {
      const { free, from, ids, locked, start, to, whileLocked } = await twoTables(dialect);
      const sync = await start(deletes === 'keep' ? { deletes } : {});
      await sync.caughtUp();
      await to.run(`delete from ${locked} where id = 2; delete from ${free} where id = 2`);
      await whileLocked(async () => {
        await sync.copy();
        await expect.poll(() => ids(free), patiently).toEqual([1, 2, 3]);
        await from.run(`insert into ${free} (id) values (4)`);
        await expect.poll(() => ids(free), patiently).toEqual([1, 2, 3, 4]);
        expect(sync.status()).toMatchObject({ state: 'copying', errorCount: 0 });
      });
      await sync.caughtUp();
      expect(await ids(locked)).toEqual([1, 2, 3]);
    },
  );
});

describe.skipIf(lacks('postgres'))('while a table in PostgreSQL is locked', () => {
  test("with capture: 'timestamps', the other table is followed, and no row is lost", async () => {
    const { free, from, ids, locked, start, whileLocked } = await twoTables('postgres');
    const sync = await start({ capture: 'timestamps', sweepMs: 3_600_000 });
    await sync.caughtUp();
    await sync.pause();
    await from.run(`insert into ${locked} (id) values (4); insert into ${free} (id) values (4)`);
    await whileLocked(async () => {
      sync.resume();
      await expect.poll(() => ids(free), patiently).toEqual([1, 2, 3, 4]);
      await expect(sync.caughtUp({ timeoutMs: 20 })).rejects.toThrow(/not done/);
    });
    await sync.caughtUp();
    expect(await ids(locked)).toEqual([1, 2, 3, 4]);
  });

  test('the retry of its rejected rows waits, and the other table is followed', async () => {
    const sides = await twoTables('postgres', 'id <> 2');
    const { free, from, ids, locked, start, to, whileLocked } = sides;
    const sync = await start();
    await drained(sync);
    await to.run(`alter table ${locked} drop constraint ${locked}_id_check`);
    let caughtUp: Promise<void> | undefined;
    await whileLocked(async () => {
      for (const id of [4, 5]) {
        await from.run(`insert into ${free} (id) values (${id})`);
        caughtUp = drained(sync);
        await expect.poll(() => ids(free), patiently).toContain(id);
      }
    });
    await caughtUp;
    expect([await ids(locked), sync.status().errorCount]).toEqual([[1, 2, 3], 0]);
  });
});

test.skipIf(lacks('postgres'))(
  'a read gives way before PostgreSQL aborts a migration that is in a deadlock with it',
  async () => {
    const { from, sync: start, table, to } = open('postgres', 'postgres');
    const [first, second, third] = ['a', 'b', 'c'].map((suffix) => `${table}_${suffix}`);
    for (const name of [first, second, third]) {
      for (const side of [from, to]) await side.run(`create table ${name} (id int primary key)`);
    }
    const sync = await start([first, second, third], {});
    await sync.caughtUp();
    await sync.pause();
    for (const name of [first, second, third]) await from.run(`insert into ${name} values (1)`);
    const isAwaited = async (name) => {
      const text = `select 1 from pg_locks where not granted and relation = '${name}'::regclass`;
      return (await from.rows(text)).length > 0;
    };
    const unlockSecond = await LOCKS.postgres(from.pool, second);
    const migration = await from.pool.connect();
    await migration.query(`begin; lock table ${third}`);
    // The read locks the first table, and waits for the second one. The migration then waits for
    // the read, which goes on to wait for the migration.
    sync.resume();
    await expect.poll(() => isAwaited(second), patiently).toBe(true);
    let outcome: string | undefined;
    const migrated = migration.query(`lock table ${first}`).then(
      () => 'done',
      (error) => error.message,
    );
    void migrated.then((each) => {
      outcome = each;
    });
    await expect.poll(async () => outcome !== undefined || isAwaited(first), patiently).toBe(true);
    await unlockSecond();
    await migrated;
    await migration.query('rollback').finally(() => migration.release());
    expect(outcome).toBe('done');
    await sync.caughtUp();
    expect(await to.rows(`select id from ${third}`)).toHaveLength(1);
  },
);

test.skipIf(lacks('postgres'))(
  'creating triggers on partitions gives way to a transaction that writes two of them',
  async () => {
    const { from, sync: start, table, to } = open('postgres', 'postgres');
    await to.run(`create table ${table} (id int primary key)`);
    await from.run(`create table ${table} (id int primary key) partition by list (id)`);
    for (const id of [1, 2]) {
      await from.run(`create table ${table}_${id} partition of ${table} for values in (${id})`);
    }
    const isAwaited = async (name) => {
      const text = `select 1 from pg_locks where not granted and relation = '${name}'::regclass`;
      return (await from.rows(text)).length > 0;
    };
    const unlockFirst = await LOCKS.postgres(from.pool, `${table}_1 in row exclusive mode`);
    const application = await from.pool.connect();
    await application.query(`begin; insert into ${table}_2 values (2)`);
    // The start locks the parent, and waits for the first partition. The application then waits
    // for the parent, while the start goes on to wait for the application.
    const starting = start([table], {});
    await expect.poll(() => isAwaited(`${table}_1`), patiently).toBe(true);
    let outcome: string | undefined;
    const written = application.query(`insert into ${table} values (1)`).then(
      () => (outcome = 'done'),
      (error) => (outcome = error.message),
    );
    await expect.poll(async () => outcome !== undefined || isAwaited(table), patiently).toBe(true);
    await unlockFirst();
    await written;
    await application.query('commit');
    application.release();
    expect(outcome).toBe('done');
    await (await starting).caughtUp();
    expect(await to.rows(`select id from ${table}`)).toHaveLength(2);
  },
);
