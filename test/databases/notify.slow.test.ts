// Writers that wake the replication. The clock never lets it ask by itself, so a change can only
// arrive by a notification, or when a test lets the time pass.
import { fromPg } from 'coxswain/databases';
import pg from 'pg';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { systemClock } from '../../src/host/index.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

const POLL_MS = 3_600_000;

describe.skipIf(server === undefined)('with notify, a change', () => {
  let pair: Pair;
  let warnings: string[] = [];
  const log = (_: object, message: string) => warnings.push(message);
  const logger = { debug: log, info: log, warn: log, error: log };
  const options = { notify: true, pollMs: POLL_MS, logger };
  /** Asks for so long as the answer is another one. */
  const until = async (pool: pg.Pool, condition: string) => {
    while ((await pool.query(`select where ${condition}`)).rowCount === 0);
  };
  const isListening = "exists (select from pg_stat_activity where query = 'listen coxswain_change'";
  const listens = (pool: pg.Pool) =>
    until(pool, `${isListening} and datname = current_database() and state = 'idle')`);

  beforeAll(async () => {
    pair = await openPair();
  });
  beforeEach(() => {
    warnings = [];
  });
  afterAll(() => pair.close());

  test('arrives before the next poll', async () => {
    await pair.both('create table called (id int primary key)');
    const sync = await pair.sync(['called'], options);
    await sync.caughtUp();
    await listens(pair.from);
    for (const id of [1, 2, 3]) {
      await pair.from.query('insert into called values ($1)', [id]);
      await until(pair.to, `exists (select from called where id = ${id})`);
    }
    await sync.uninstall();
    const left = await pair.from.query("select from pg_namespace where nspname = 'coxswain'");
    const functions = "select from pg_proc where proname in ('wake') or proname like 'capture%'";
    expect([left.rowCount, (await pair.from.query(functions)).rowCount]).toEqual([1, 0]);
    expect(warnings).toEqual([]);
  });

  test('causes one notification for each transaction, however many rows it has', async () => {
    await pair.both('create table crowd (id int primary key)');
    const sync = await pair.sync(['crowd'], options);
    await sync.caughtUp();
    // Calls of the trigger's function are counted, since the server drops equal notifications.
    await pair.from.query(`create sequence calls;
      create or replace function coxswain.wake() returns trigger language plpgsql as $$ begin
        perform set_config('coxswain.has_notified', 'yes', true), nextval('public.calls');
        return null; end $$`);
    await pair.from.query('insert into crowd select generate_series(1, 500)');
    const client = await pair.from.connect();
    await client.query('begin; insert into crowd values (0); savepoint s; delete from crowd');
    await client.query('rollback to s; update crowd set id = -id; commit');
    await client.query('delete from crowd where id = 0');
    client.release();
    const { rows } = await pair.from.query('select last_value::int as calls from calls');
    expect(rows).toEqual([{ calls: 3 }]);
    await sync.caughtUp();
    await pair.same('select * from crowd order by id');
    await sync.uninstall();
  });

  test('arrives from a source that was installed without notify', async () => {
    await pair.both(
      'create table late (id int primary key); create table other (id int primary key)',
    );
    const plain = await pair.sync(['other'], { name: 'other' });
    await plain.caughtUp();
    const count = "select from pg_trigger where tgname = 'coxswain_wake'";
    expect((await pair.from.query(count)).rowCount).toBe(0);
    let now = 0;
    const clock = { ...systemClock, now: () => systemClock.now() + now };
    const sync = await pair.sync(['late'], { ...options, clock, name: 'late' });
    await sync.caughtUp();
    expect((await pair.from.query(count)).rowCount).toBe(1);
    // This removes the trigger that both use, and the other one puts it back.
    await plain.uninstall();
    expect((await pair.from.query(count)).rowCount).toBe(0);
    now += 10_000;
    await sync.caughtUp();
    expect(sync.status().recentErrors).toMatchObject([{ message: /a trigger was dropped/ }]);
    await listens(pair.from);
    await pair.from.query('insert into late values (1)');
    await until(pair.to, 'exists (select from late)');
    await sync.uninstall();
  });

  test('is found although the connection that listens was lost', async () => {
    await pair.both('create table deaf (id int primary key)');
    const sync = await pair.sync(['deaf'], options);
    await sync.caughtUp();
    await listens(pair.from);
    await pair.from.query(`select pg_terminate_backend(pid) from pg_stat_activity
      where query = 'listen coxswain_change' and datname = current_database()`);
    await pair.from.query('insert into deaf values (1)');
    await sync.caughtUp();
    await pair.same('select * from deaf');
    await listens(pair.from);
    await pair.from.query('insert into deaf values (2)');
    await until(pair.to, 'exists (select from deaf where id = 2)');
    expect(warnings).toMatchObject([/^no notifications from .* so changes are found by polling/]);
    await sync.uninstall();
  });

  test('is found by polling behind a pooler that passes no notifications on', async () => {
    await pair.both('create table pooled (id int primary key)');
    let now = 0;
    const clock = { ...systemClock, now: () => systemClock.now() + now };
    const from = fromPg(pair.from);
    const pooled = {
      label: 'a pooler',
      connect: async () => {
        const connection = await from.connect();
        return {
          query: connection.query.bind(connection),
          release: connection.release.bind(connection),
          listen: async () => undefined,
        };
      },
    };
    const sync = await pair.sync(['pooled'], { ...options, from: pooled, clock });
    for (let probes = 0; probes < 2; probes++) {
      now += 10_000;
      await sync.caughtUp();
    }
    await pair.from.query('insert into pooled values (1)');
    await sync.caughtUp();
    await pair.same('select * from pooled');
    expect(warnings).toMatchObject([/a pooler.*a pooler must keep sessions for `listen`/]);
    await sync.uninstall();
  });

  test('never takes the only connection of a pool', async () => {
    await pair.both('create table lonely (id int primary key)');
    const { database } = pair.from.options;
    const pool = new pg.Pool({ ...server, database, max: 1 });
    const sync = await pair.sync(['lonely'], { ...options, from: fromPg(pool) });
    await sync.caughtUp();
    await pair.from.query('insert into lonely values (1)');
    await sync.caughtUp();
    await pair.same('select * from lonely');
    expect(warnings).toMatchObject([/the pool has no second connection/]);
    await sync.uninstall();
    await pool.end();
  });
});
