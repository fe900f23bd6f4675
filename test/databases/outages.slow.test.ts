// What happens when a database is away, comes back older than it was, or has a new reader.
import { createMemoryCluster } from 'coxswain';
import { fromPg } from 'coxswain/databases';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { systemClock } from '../../src/host/index.ts';
import { TcpProxy } from '../../tools/chaos/tcp-proxy.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

describe.skipIf(server === undefined)('the replication', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await openPair();
  });
  afterAll(() => pair.close());

  test('says why it waits while the target is down, and then goes on', async () => {
    await pair.both('create table patient (id int primary key)');
    const line = await TcpProxy.open(() => server);
    const { database } = pair.to.options;
    const pool = new pg.Pool({ ...server, host: '127.0.0.1', port: line.port, database });
    const warnings: string[] = [];
    const log = (_: object, message: string) => warnings.push(message);
    const logger = { debug: log, info: log, warn: log, error: log };
    const sync = await pair.sync(['patient'], { to: fromPg(pool), logger });
    await sync.caughtUp();
    const { retainedBytes = 0 } = sync.status();
    line.refuse();
    line.hangUp();
    await pair.from.query('insert into patient select generate_series(1, 1000)');
    while (sync.status().errorCount < 2) await pair.from.query('select');
    expect(sync.status().retainedBytes).toBeGreaterThan(retainedBytes + 50_000);
    expect(sync.status()).toMatchObject({
      state: 'retrying',
      reason: expect.stringContaining(`${database} at 127.0.0.1:${line.port}: `),
    });
    expect(sync.status().lagMs).toBeGreaterThan(0);
    line.accept();
    await sync.caughtUp();
    await pair.same('select * from patient order by id');
    expect(sync.status()).toMatchObject({ state: 'running', lagMs: 0 });
    await sync.caughtUp();
    expect(warnings.indexOf('replication has caught up')).toBe(warnings.length - 1);
    // Otherwise the source would keep its changes for a week, in case that it comes back.
    await sync.uninstall();
    await pool.end();
    line.close();
  });

  test('leaves the target alone during a pause, and then misses nothing', async () => {
    await pair.both('create table resting (id int primary key)');
    const sync = await pair.sync(['resting']);
    await sync.caughtUp();
    await sync.pause();
    expect(sync.status().state).toBe('paused');
    await pair.to.query('alter table resting rename to away');
    await pair.from.query('insert into resting values (1)');
    await expect(sync.caughtUp({ timeoutMs: 50 })).rejects.toMatchObject({ code: 'ERR_TIMEOUT' });
    await pair.to.query('alter table away rename to resting');
    sync.resume();
    await sync.caughtUp();
    expect(await pair.same('select * from resting')).toEqual(['(1)']);
    expect(sync.status()).toMatchObject({ state: 'running', errorCount: 0, lagMs: 0 });
    await sync.pause();
    await sync.close();
    expect(sync.status()).toMatchObject({ state: 'idle', lagMs: 0 });
  });

  test('warns once when the change records take a gigabyte', async () => {
    await pair.both('create table heavy (id int primary key)');
    const source = fromPg(pair.from);
    const connect = async () => {
      const connection = await source.connect();
      const query: typeof connection.query = (text, values) =>
        connection.query(text.replace('pg_total_relation_size', '2e9 + $&'), values);
      return { query, release: (error?: Error) => connection.release(error) };
    };
    const warnings: string[] = [];
    const log = (_: object, message: string) => warnings.push(message);
    const logger = { debug: log, info: log, warn: log, error: log };
    const sync = await pair.sync(['heavy'], { from: { label: 'shop', connect }, logger });
    for (let round = 0; round < 3; round++) await sync.caughtUp();
    expect(warnings).toEqual([expect.stringContaining('change records take over 1 GiB')]);
  });

  test('gives up on a connection that is dead without an error', async () => {
    await pair.both('create table silent (id int primary key)');
    const line = await TcpProxy.open(() => server);
    const { database } = pair.to.options;
    const pool = new pg.Pool({ ...server, host: '127.0.0.1', port: line.port, database });
    const late = new Set<() => void>();
    const clock = {
      ...systemClock,
      after: (delayMs: number, callback: () => void) => {
        if (delayMs < 600_000) return systemClock.after(delayMs, callback);
        late.add(callback);
        return () => late.delete(callback);
      },
    };
    const sync = await pair.sync(['silent'], { to: fromPg(pool), clock });
    await sync.caughtUp();
    void line.silence();
    await pair.from.query('insert into silent values (1)');
    const done = sync.caughtUp();
    while (sync.status().lagMs === 0) await pair.from.query('select');
    for (const callback of late) callback();
    await done;
    await pair.same('select * from silent');
    expect(sync.status().recentErrors).toMatchObject([{ code: 'ERR_TIMEOUT' }]);
    await sync.close();
    await pool.end();
    line.close();
  });

  test('stops after a failover, unless the new primary surely has everything', async () => {
    await pair.both('create table moved (id int primary key)');
    let now = 0;
    const clock = { ...systemClock, now: () => systemClock.now() + now };
    const run = async (statements: string, onLost?: 'resync') => {
      const sync = await pair.sync(['moved'], { clock, name: 'moved', onLost });
      await pair.from.query(statements);
      await sync.caughtUp();
      return sync;
    };
    const failOver = () =>
      pair.to.query(`update coxswain.cursor set cursor = replace(cursor,
        '"timeline":"', '"timeline":"F') where stream = 'moved'`);
    const first = await run('insert into moved values (1)');
    now += 20_000;
    await first.caughtUp();
    expect(first.status().retainedBytes).toBeGreaterThan(0);
    await first.close();
    await failOver();
    await pair.to.query('delete from moved');
    const second = await run('insert into moved values (2)');
    expect(second.status().recordsSynced).toBe(1);
    await second.close();
    await failOver();
    await expect(run('select')).rejects.toThrow('another server has taken over');
    const third = await run('select', 'resync');
    expect(third.status().recordsSynced).toBe(2);
    await pair.same('select * from moved order by id');
  });

  test('is refused to a process with an older token, unless it takes over', async () => {
    await pair.both('create table fenced (id int primary key)');
    const open = (takeOver = false) => pair.sync(['fenced'], { start: false, takeOver });
    const [older, newer] = [await open(), await open()];
    const leads = { older: new AbortController(), newer: new AbortController() };
    const running = older.run({ signal: leads.older.signal, fencingToken: 4 });
    await older.caughtUp();
    const successor = newer.run({ signal: leads.newer.signal, fencingToken: 5 });
    await newer.caughtUp();
    await pair.from.query('insert into fenced values (1)');
    // It notices when it writes, and waits to hear that it no longer leads.
    while (older.status().state !== 'stopped') await newer.caughtUp();
    expect(older.status().reason).toContain('the token 5, which is larger than 4');
    await expect(older.caughtUp()).rejects.toMatchObject({ code: 'ERR_FENCED' });
    leads.older.abort();
    leads.newer.abort();
    await Promise.all([running, successor]);
    expect(newer.status().state).toBe('idle');
    const forced = await open(true);
    const last = new AbortController();
    const third = forced.run({ signal: last.signal, fencingToken: 1 });
    await forced.caughtUp();
    last.abort();
    await third;
    await pair.same('select * from fenced');
  });

  test('moves with the leader of a cluster, and counts nothing twice', async () => {
    await pair.both('create table counted (id int primary key, n int)');
    await pair.from.query('insert into counted select g, 0 from generate_series(1, 20) g');
    const machine = () => ({
      apply: () => 0,
      snapshot: () => Buffer.of(),
      restore: () => undefined,
    });
    const cluster = await createMemoryCluster({ size: 3, stateMachine: machine });
    const syncs = await Promise.all(
      cluster.nodes.map(async (node) => {
        const sync = await pair.sync(['counted'], { start: false });
        node.whileLeader((leadership) => sync.run(leadership)).catch(() => undefined);
        return sync;
      }),
    );
    for (let round = 0; round < 3; round++) {
      await pair.from.query(`update counted set n = n + 1 where id % 3 = ${round}`);
      const leader = await cluster.leader();
      await leader.transferLeadership();
      const successor = await cluster.leader();
      await syncs[cluster.nodes.indexOf(successor)]?.caughtUp({ timeoutMs: 20_000 });
      await pair.same('select * from counted order by id');
    }
    await Promise.all(syncs.map((sync) => sync.close()));
    await cluster.close();
  });
});
