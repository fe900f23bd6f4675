// Sources on servers with settings of their own: two-phase commit, a crash, and a replica.
import { fromMysql2, fromPg } from 'coxswain/databases';
import mysql from 'mysql2/promise';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import {
  createData,
  type PostgresProcess,
  startPostgres,
} from '../../examples/15-databases/local/postgres-process.ts';
import { findPrograms } from '../../examples/15-databases/local/postgres-programs.ts';
import { MysqlSource } from '../../src/databases/mysql/mysql-source.ts';
import { readTableOptions } from '../../src/databases/shared/table-options.ts';
import { silentLogger, systemClock } from '../../src/host/index.ts';
import { follow } from '../support/databases/followed.ts';
import { findMysqlProgram, startMysql } from '../support/databases/mysql-process.ts';

const programs = findPrograms();
const mariadbd = findMysqlProgram('mariadb');
if (programs === undefined || mariadbd === undefined) {
  console.warn('Tests that start a source are skipped: PostgreSQL or MariaDB is not installed.');
}

describe.skipIf(programs === undefined)('a source in PostgreSQL', () => {
  let data: Awaited<ReturnType<typeof createData>>;
  let server: PostgresProcess;
  let pool: pg.Pool;
  const start = (port?: number) =>
    startPostgres(programs ?? '', data.folder, ['max_prepared_transactions=1'], port);
  beforeAll(async () => {
    data = await createData(programs ?? '');
    server = await start();
    pool = new pg.Pool({ host: '127.0.0.1', port: server.port, user: 'postgres' });
  });
  afterAll(async () => {
    await pool.end();
    await server.stop();
    data.remove();
  });

  test('with timestamps, waits for a prepared transaction', async () => {
    await pool.query(
      'create table timed (id int primary key, updated_at timestamptz not null default now())',
    );
    const options = { from: fromPg(pool), tables: [{ from: 'timed', columns: ['id'] }] };
    const { rows, sync } = await follow({ ...options, capture: 'timestamps', sweepMs: 3_600_000 });
    await pool.query("begin; insert into timed values (1); prepare transaction 'late'");
    // By then, a reader that only looked at sessions would have moved past the row.
    const isOld = "select from pg_prepared_xacts where prepared < now() - interval '2 seconds'";
    await vi.waitUntil(async () => (await pool.query(isOld)).rowCount, { timeout: 60_000 });
    await sync.caughtUp();
    await pool.query("commit prepared 'late'");
    await sync.caughtUp();
    await sync.close();
    expect(rows('timed')).toEqual(['1']);
  });

  test('with notify, lets the application prepare a transaction', async () => {
    await pool.query('create table woken (id int primary key)');
    const { rows, sync } = await follow({ from: fromPg(pool), tables: ['woken'], notify: true });
    await pool.query("begin; insert into woken values (1); prepare transaction 'two'");
    await pool.query("commit prepared 'two'");
    await pool.query('insert into woken values (2)');
    await vi.waitUntil(() => rows('woken').length === 2, { timeout: 60_000 });
    await sync.close();
  });

  test('copies an unlogged table again after a crash, and no other one', async () => {
    await pool.query(`create unlogged table cache (id int primary key); 
      insert into cache values (1);
      create table solid (id int primary key)`);
    const { copied, later, rows, sync } = await follow({
      from: fromPg(pool),
      tables: ['cache', 'solid'],
    });
    copied();
    await sync.pause();
    process.kill(Number(server.pid), 'SIGQUIT');
    await server.stop();
    server = await start(server.port);
    sync.resume();
    await later();
    await sync.close();
    expect([rows('cache'), copied()]).toEqual([[], ['cache']]);
  });
});

test.skipIf(mariadbd === undefined)('a replica of MariaDB is no source', async () => {
  const { port, stop } = await startMysql('mariadb', mariadbd ?? '');
  const pool = mysql.createPool({ host: '127.0.0.1', port, user: 'root', database: 'mysql' });
  try {
    await pool.query('create table orders (id int primary key)');
    const options = { database: fromMysql2(pool), tables: readTableOptions(['orders']) };
    const source = new MysqlSource({ ...options, clock: systemClock, logger: silentLogger });
    const { signal } = new AbortController();
    expect((await source.describe(signal)).objections).toEqual([]);
    await pool.query(`change master to master_host = '127.0.0.1', master_port = ${port}`);
    expect(String((await source.describe(signal)).objections)).toContain('is a replica');
    await pool.query('set global read_only = 1');
    await expect(source.describe(signal)).rejects.toThrow('is a replica');
  } finally {
    await pool.end();
    await stop();
  }
});
