// Connections that stay open and deliver nothing, and statements that are only slow.
import { fromMysql2, fromPg } from 'coxswain/databases';
import mysql from 'mysql2/promise';
import pg from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../src/host/index.ts';
import { TcpProxy } from '../../tools/chaos/tcp-proxy.ts';
import { mariadb } from '../support/databases/mariadb.ts';
import { server } from '../support/databases/pair.ts';
import { lacks, useSides } from '../support/databases/two-sides.ts';

const sides = useSides('silent', ['postgres', 'mariadb']);
const patiently = { timeout: 30_000, interval: 2 };

/** Timers of five seconds and more only expire when the test says so. */
function holdTimers() {
  const held = new Set<{ delayMs: number; callback: () => void }>();
  const after = (delayMs: number, callback: () => void) => {
    if (delayMs < 5000) return systemClock.after(delayMs, callback);
    const timer = { delayMs, callback };
    held.add(timer);
    return () => held.delete(timer);
  };
  const find = (ms: number) => [...held].filter(({ delayMs }) => delayMs === ms);
  const expire = (ms: number) => {
    for (const timer of find(ms)) held.delete(timer) && timer.callback();
  };
  return { clock: { ...systemClock, after }, expire, has: (ms: number) => find(ms).length > 0 };
}

/** Another pool for the same database, whose connections can be silenced. */
async function openPool(dialect: string, side, max: number, more = {}) {
  const line = await TcpProxy.open(() => (dialect === 'mariadb' ? mariadb : server));
  const address = { host: '127.0.0.1', port: line.port };
  const [[database]] = await side.rows(
    `select ${dialect === 'mariadb' ? 'database' : 'current_database'}()`,
  );
  const pool =
    dialect === 'mariadb'
      ? mysql.createPool({ ...mariadb, ...address, database, connectionLimit: max })
      : new pg.Pool({ ...side.pool.options, ...address, max, ...more });
  onTestFinished(() => pool.end().finally(() => line.close()));
  // MariaDB's connections are only idle once their settings have been restored.
  const settle = () => pool.query('select 1');
  return { line, settle, database: dialect === 'mariadb' ? fromMysql2(pool) : fromPg(pool) };
}

describe.each([
  ['postgres', 'from'],
  ['postgres', 'to'],
  ['mariadb', 'from'],
  ['mariadb', 'to'],
])('a silent connection to %s as the option %s', (dialect, side) => {
  test.skipIf(lacks(dialect))('is closed, reported and replaced', async () => {
    const { both, sync, table, ...ends } = sides(dialect, dialect);
    await both(`create table ${table} (id int primary key)`);
    const { database, line, settle } = await openPool(dialect, ends[side], 1);
    const { clock, expire } = holdTimers();
    const stream = await sync([table], { [side]: database, clock, pollMs: 3_600_000 });
    await stream.caughtUp();
    await stream.pause();
    await settle();
    const isLost = line.silence();
    await ends.from.run(`insert into ${table} values (1)`);
    stream.resume();
    await isLost;
    for (const ms of [15_000, 5000]) expire(ms);
    await stream.caughtUp();
    expect(stream.status().recentErrors).toMatchObject([
      { code: 'ERR_TIMEOUT', message: expect.stringContaining('was silent for 15 seconds') },
    ]);
    expect(await ends.to.rows(`select id from ${table}`)).toEqual([[1]]);
  });
});

describe.skipIf(lacks('postgres'))('a statement that waits for a lock', () => {
  const block = async (max: number, role?: string) => {
    const { both, from, sync, table, to } = sides('postgres', 'postgres');
    await both(`create table ${table} (id int primary key)`);
    const timers = holdTimers();
    const warnings: string[] = [];
    const warn = (_: object, message: string) => warnings.push(message);
    const logger = { debug() {}, info() {}, warn, error: warn };
    const more = role === undefined ? {} : { options: `-c role=${role}` };
    if (role !== undefined) {
      const [[name]] = await to.rows('select current_database()');
      await to.run(`drop schema if exists coxswain cascade; grant all on ${table} to ${role};
        grant create on database ${name} to ${role}`);
    }
    const { database } = await openPool('postgres', to, max, more);
    const stream = await sync([table], { to: database, clock: timers.clock, logger, pollMs: 1e6 });
    await stream.caughtUp();
    const locker = await to.pool.connect();
    onTestFinished(() => locker.release(true));
    await locker.query(`begin; lock table ${table}`);
    await from.run(`insert into ${table} values (1)`);
    const done = stream.caughtUp();
    const waits = `select from pg_locks where not granted and relation = '${table}'::regclass`;
    await expect.poll(() => to.rows(waits), patiently).toHaveLength(1);
    const finish = () => locker.query('rollback').then(() => done);
    return { ...timers, stream, warnings, finish };
  };

  test.each([
    ['as the login', undefined],
    ['after set role', 'pg_read_all_settings'],
  ])('is logged, and is not taken for a silent connection, %s', async (_, role) => {
    const { expire, finish, stream, warnings } = await block(2, role);
    expire(15_000);
    await expect.poll(() => warnings, patiently).toHaveLength(1);
    await finish();
    expect(warnings).toEqual([expect.stringContaining('has been running for 15 seconds')]);
    expect(stream.status().errorCount).toBe(0);
  });

  test('gets twice the time after a timeout, if the server cannot be asked', async () => {
    const { expire, finish, has, stream } = await block(1);
    expire(15_000);
    expire(5000);
    await expect.poll(() => stream.status().errorCount, patiently).toBe(1);
    await expect.poll(() => has(30_000) && !has(15_000) && !has(60_000), patiently).toBe(true);
    await finish();
  });
});
