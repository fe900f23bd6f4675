// PostgreSQL as the source: what changes rows without a trigger, rights, and unreadable rows.
import { fromPg, type SqlDatabase, syncTables, type TableSync } from 'coxswain/databases';
import pg from 'pg';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { drained } from '../support/databases/drained.ts';
import { createMemoryTarget, type FollowOptions, follow } from '../support/databases/followed.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

let pair: Pair;
const syncs: TableSync[] = [];
const run = (text: string) => pair.from.query(text);
const start = async (tables: FollowOptions['tables'], more: Partial<FollowOptions> = {}) => {
  const followed = await follow({ from: fromPg(pair.from), tables, ...more });
  syncs.push(followed.sync);
  followed.copied();
  return followed;
};

/** Calls `before` ahead of each statement. */
function watched(before: (text: string) => Promise<unknown>): SqlDatabase {
  const database = fromPg(pair.from);
  const connect = async () => {
    const connection = await database.connect();
    const query = connection.query.bind(connection);
    connection.query = (text, values) => before(text).then(() => query(text, values));
    return connection;
  };
  return { ...database, connect };
}

describe.skipIf(server === undefined)('a source in PostgreSQL', () => {
  beforeAll(async () => {
    pair = await openPair();
  });
  afterEach(async () => {
    for (const sync of syncs.splice(0)) await sync.uninstall();
  });
  afterAll(() => pair.close());

  const BOUNDS = 'for values from (10) to (20)';
  test.each([
    ['created', `create table p2 partition of p ${BOUNDS}; insert into p values (11)`, '1 11', 0],
    [
      'attached',
      `create table p2 (like p); insert into p2 values (11); insert into p values (2);
        alter table p attach partition p2 ${BOUNDS}`,
      '1 11 2',
      1,
    ],
    ['detached', 'alter table p detach partition p1', '', 1],
    ['truncated', 'truncate p1', '', 1],
    ['switched off', 'alter table p1 disable trigger all; insert into p values (2)', '1 2', 1],
  ])('notices a partition that is %s', async (_, statements, expected, copies) => {
    await run(`drop table if exists p, p1, p2;
      create table p (id int primary key) partition by range (id);
      create table p1 partition of p for values from (0) to (10); insert into p values (1)`);
    const { copied, later, rows } = await start(['p']);
    await run(statements);
    await later();
    expect([rows('p').join(' '), copied().length]).toEqual([expected, copies]);
  });

  test('notices a partition that comes back with rows whose changes were captured', async () => {
    await run(`create table q (id int primary key) partition by range (id);
      create table q1 partition of q ${BOUNDS}`);
    const { rows, sync } = await start(['q']);
    await run('insert into q values (11)');
    await sync.caughtUp();
    await run('alter table q detach partition q1');
    await sync.caughtUp();
    expect(rows('q')).toEqual([]);
    await run(`alter table q attach partition q1 ${BOUNDS}`);
    await sync.caughtUp();
    expect(rows('q')).toEqual(['11']);
  });

  test('copies again for a renamed enum value, but not for a new one', async () => {
    await run(`create type mood as enum ('sad'); create domain moods as mood[];
      create table people (id int primary key, m moods); insert into people values (1, '{sad}')`);
    const { copied, later, rows } = await start(['people']);
    await run("alter type mood add value 'glad' before 'sad'");
    await later();
    expect(copied()).toEqual([]);
    await run("alter type mood rename value 'sad' to 'blue'");
    await later();
    expect(rows('people')).toEqual(['1,{blue}']);
  });

  test('takes no row for deleted when its table is rewritten during a read', async () => {
    await run('create table staff (id int primary key, name text, salary int)');
    let migration = '';
    const from = watched(async (text) => {
      if (!text.includes('left join "public"."staff"')) return;
      await run(migration);
      migration = '';
    });
    const { rows, sync } = await start([{ from: 'staff', columns: ['name'] }], { from });
    await run("insert into staff values (1, 'a', 0)");
    migration = 'alter table staff alter salary type bigint';
    await sync.caughtUp();
    expect([rows('staff'), migration]).toEqual([['1,a'], '']);
  });

  test('hands on no row before the commit that wrote it is on disk', async () => {
    await run('create table hasty (id int primary key)');
    const { sync } = await start(['hasty']);
    for (const id of [1, 2, 3, 4, 5]) {
      await run(`set local synchronous_commit = off; insert into hasty values (${id})`);
      const [{ lsn }] = (await run('select pg_current_wal_insert_lsn() - 40 as lsn')).rows;
      await sync.caughtUp();
      expect((await run(`select where pg_current_wal_flush_lsn() >= '${lsn}'`)).rowCount).toBe(1);
    }
  });

  test('lets a session write on when the key gets another type, or is dropped', async () => {
    await run("create table typed (id text primary key, n int); insert into typed values ('7', 0)");
    const { later, rows, sync } = await start(['typed']);
    const session = await pair.from.connect();
    await sync.pause();
    await session.query("insert into typed values ('abc', 0); delete from typed where id = 'abc'");
    await session.query('alter table typed alter id type int using id::int');
    sync.resume();
    await later();
    await session.query('insert into typed values (8, 0)');
    await sync.caughtUp();
    expect(rows('typed')).toEqual(['7,0', '8,0']);
    await sync.close();
    await session.query('begin; alter table typed drop id; insert into typed values (1); rollback');
    await session.query('insert into typed values (9, 0)');
    await run('drop table coxswain.change');
    await session.query('delete from typed; truncate typed');
    session.release();
  });

  test('does not empty the target when the former table of that name is truncated', async () => {
    await run('create table log (id int primary key); insert into log values (1)');
    const { rows, sync } = await start(['log']);
    await run('alter table log rename to former; truncate former');
    expect((await run('select from coxswain.change')).rowCount).toBe(0);
    await run('create table log (id int primary key); insert into log values (2)');
    await sync.copy();
    await sync.pause();
    sync.resume();
    await sync.caughtUp();
    expect(rows('log')).toEqual(['2']);
  });

  test('deletes the old spelling of a key that ignores case', async () => {
    await run(`create collation loose (provider = icu, locale = 'und-u-ks-level2',
        deterministic = false);
      create table names (k text collate loose primary key); insert into names values ('a')`);
    const { rows, sync } = await start(['names']);
    await run("update names set k = 'A'");
    await sync.caughtUp();
    expect(rows('names')).toEqual(['A']);
  });

  test('lists a row for which the condition fails, also after a restart', async () => {
    await run(`create table shares (id int primary key, n int);
      insert into shares values (1, 1), (2, 0), (3, 1); analyze shares`);
    const tables = [{ from: 'shares', where: '1 / n > 0' }];
    const target = createMemoryTarget();
    await (await start(tables, { target })).sync.close();
    const { sync } = await start(tables, { target });
    const listed = async () => (await sync.rejected()).map(({ code, key }) => [key['id'], code]);
    expect([target.rows('shares'), await listed()]).toEqual([['1,1', '3,1'], [['2', '22012']]]);
    await run('update shares set n = 1 - n where id > 1');
    await drained(sync);
    expect(await listed()).toEqual([['3', '22012']]);
    expect(target.rows('shares')).toContain('2,1');
  });

  test('names a remedy for each right that is missing, and needs no others', async () => {
    const role = `${server?.prefix}_reader`;
    await run(`drop schema if exists coxswain cascade; create role ${role} login;
      create schema shop; create table shop.notes (id int primary key);
      alter table shop.notes enable row level security; insert into shop.notes values (1)`);
    const pool = new pg.Pool({ ...server, user: role, database: pair.from.options.database });
    const remedies: string[] = [];
    const attempt = (): ReturnType<typeof follow> =>
      follow({ from: fromPg(pool), tables: ['shop.notes'] }).catch(async ({ code, message }) => {
        const remedy = message.split(': ').at(-1);
        expect([code, remedies.includes(remedy)]).toEqual(['ERR_SCHEMA', false]);
        remedies.push(remedy);
        await run(remedy);
        return attempt();
      });
    try {
      const { later, rows, sync, warnings } = await attempt();
      expect(remedies).toHaveLength(5);
      await run(warnings[0]?.split(': ').at(-1) ?? 'a warning');
      await run('set local session_replication_role = replica; insert into shop.notes values (2)');
      await run(
        'alter table shop.notes rename id to other; alter table shop.notes rename other to id',
      );
      await later();
      expect(rows('shop.notes')).toEqual(['1', '2']);
      await sync.uninstall();
      expect((await run("select from pg_trigger where tgname ~ 'coxswain'")).rowCount).toBe(0);
    } finally {
      await pool.end();
      await run(`drop owned by ${role} cascade; drop role ${role}`);
    }
  });

  test('with timestamps, finds a second write that has the same time', async () => {
    await run(`create table paid (id int primary key, n int, updated_at timestamp(0));
      insert into paid values (1, 0, '2100-01-01')`);
    const { rows, sync } = await start(['paid'], {
      copyEveryMs: 86_400_000,
      capture: 'timestamps',
      sweepMs: 3_600_000,
    });
    await run('update paid set n = 1');
    await sync.caughtUp();
    expect(rows('paid')).toEqual(['1,1,2100-01-01 00:00:00']);
  });

  test('works without the functions of the write-ahead log on Amazon Aurora', async () => {
    await run(`create function aurora_version() returns int language sql as 'select 1';
      create table cloud (id int primary key)`);
    const {
      rows: [{ wal_level: level }],
    } = await run('show wal_level');
    const from = watched(async (text) => {
      if (level !== 'logical') expect(text).not.toMatch(/pg_current_wal|wal_receiver/);
    });
    const { later, rows } = await start(['cloud'], { from });
    await run('insert into cloud values (1)');
    await later();
    await run('drop function aurora_version');
    expect(rows('cloud')).toEqual(['1']);
  });

  test('warns of options that have no effect', async () => {
    await run('create table plain (id int primary key)');
    const tables = [{ from: 'plain', updatedColumn: 'at' }];
    const { warnings } = await start(tables, { overlapMs: 1, sweepMs: 1000 });
    const options = warnings.map((each) => /option (\w+) has no effect/.exec(each)?.[1]);
    expect(options).toEqual(['overlapMs', 'updatedColumn', 'sweepMs']);
    const methods = ['describe', 'open', 'read', 'readPage', 'readRows', 'findMissing', 'release'];
    const own = Object.fromEntries([...methods, 'forget'].map((name) => [name, () => undefined]));
    const filtered = { to: createMemoryTarget().sink, tables: [{ from: 'plain', where: 'true' }] };
    await expect(syncTables({ ...filtered, from: Object(own) })).rejects.toThrow(
      'syncTables: where',
    );
  });
});
