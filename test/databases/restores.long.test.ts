// A database that was put back to a backup, on either side.
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { systemClock } from '../../src/host/index.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

describe.skipIf(server === undefined)('the replication', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await openPair('restores');
  });
  afterAll(() => pair.close());

  test('copies again after a database was restored from a backup', async () => {
    await pair.both('create table restored (id int primary key)');
    let now = 0;
    const clock = { ...systemClock, now: () => systemClock.now() + now };
    const run = async (statements: string, onLost?: 'stop' | 'resync') => {
      const sync = await pair.sync(['restored'], { clock, onLost });
      await pair.from.query(statements);
      // An older transaction in any database of the server would keep the change record alive, and
      // a restored target could then continue without a loss.
      const { rows } = await pair.from.query('select pg_current_xact_id() as id');
      const isOldest = async () => {
        const text = 'select from pg_snapshot_xmin(pg_current_snapshot()) x where x > $1::xid8';
        return (await pair.from.query(text, [rows[0].id])).rowCount;
      };
      await expect.poll(isOldest, { timeout: 300_000 }).toBe(1);
      now += 20_000;
      await sync.caughtUp();
      // Now the source hears how far the target has come.
      now += 20_000;
      await sync.caughtUp();
      await sync.close();
      await pair.same('select * from restored order by id');
    };
    const replace = async (pool: pg.Pool, work: (name: string) => readonly string[]) => {
      const admin = new pg.Pool({ ...server, database: 'postgres' });
      const { database = '' } = pool.options;
      await admin.query(`select pg_terminate_backend(pid, 5000) from pg_stat_activity
        where datname = '${database}'`);
      for (const statement of work(database)) await admin.query(statement);
      await admin.end();
    };
    const save = (name: string) => [`create database ${name}_saved template ${name}`];
    const restore = (name: string) => [
      `drop database ${name} with (force)`,
      `alter database ${name}_saved rename to ${name}`,
    ];
    await run('insert into restored values (1)');
    for (const pool of [pair.from, pair.to]) {
      await replace(pool, save);
      await run('insert into restored select coalesce(max(id), 0) + 1 from restored');
      await replace(pool, restore);
      await expect(run('select', 'stop')).rejects.toMatchObject({ code: 'ERR_COMPACTED' });
      const insert = 'insert into restored values (100) on conflict do nothing';
      if (pool === pair.from) await expect(run(insert)).rejects.toThrow("onLost: 'resync'");
      await run(insert, pool === pair.from ? 'resync' : undefined);
    }
  });
});
