// A primary that is killed while its tables are followed, and a standby that takes its place.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fromPg, type SqlDatabase } from 'coxswain/databases';
import pg from 'pg';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import {
  copyData,
  createData,
  type PostgresProcess,
  startPostgres,
} from '../../examples/15-databases/local/postgres-process.ts';
import { findPrograms } from '../../examples/15-databases/local/postgres-programs.ts';
import { systemClock } from '../../src/host/index.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';
import { seededRandom } from '../support/seed.ts';

const random = seededRandom();

const programs = findPrograms();
if (programs === undefined) {
  console.warn('Tests with a standby are skipped: no PostgreSQL is installed here.');
}

describe.skipIf(programs === undefined || server === undefined)('after a failover', () => {
  let pair: Pair;
  let folder = '';
  let remove: () => void;
  let processes: readonly PostgresProcess[] = [];
  let primary: pg.Pool;
  let standby: pg.Pool;
  /** As an address that always leads to the primary. */
  let source: SqlDatabase;
  let moveAddress: () => void;
  let skippedMs = 0;
  const clock = { ...systemClock, now: () => systemClock.now() + skippedMs };
  const warnings: string[] = [];
  const warn = (_: object, message: string) => void warnings.push(message);
  const logger = { debug: () => {}, info: () => {}, warn, error: warn };

  beforeAll(async () => {
    pair = await openPair('failover');
  });
  afterAll(() => pair.close());

  beforeEach(async () => {
    const data = await createData(programs ?? '');
    ({ folder, remove } = data);
    const copy = await copyData(folder, '-standby');
    const first = await startPostgres(programs ?? '', folder, []);
    writeFileSync(join(copy, 'standby.signal'), '');
    const origin = `primary_conninfo=host=127.0.0.1 port=${first.port} user=postgres`;
    // The setting is in a file, so that a test can change it.
    writeFileSync(join(copy, 'postgresql.auto.conf'), `${origin.replace('=', " = '")}'\n`);
    const second = await startPostgres(programs ?? '', copy, ['wal_retrieve_retry_interval=100ms']);
    processes = [first, second];
    const open = ({ port }: PostgresProcess) => {
      const pool = new pg.Pool({ host: '127.0.0.1', port, user: 'postgres', database: 'postgres' });
      return pool.on('error', () => undefined);
    };
    [primary, standby] = [open(first), open(second)];
    let current = fromPg(primary);
    source = { label: 'the shop', connect: () => current.connect() };
    moveAddress = () => {
      current = fromPg(standby);
    };
    warnings.length = 0;
    await primary.query('create table account (id int primary key, n int not null)');
    // It notes each write, so that none can happen twice unseen.
    await pair.to.query(`
      drop schema if exists coxswain cascade;
      drop table if exists account, written;
      create table account (id int primary key, n int not null);
      create table written (id int, n int);
      create or replace function note() returns trigger language plpgsql as
        'begin insert into written values (new.id, new.n); return null; end';
      create trigger note after insert or update on account for each row execute function note()`);
  });
  afterEach(async () => {
    await Promise.all([primary.end(), standby.end()]);
    await Promise.all(processes.map((each) => each.stop()));
    remove();
    rmSync(`${folder}-standby`, { recursive: true });
  });

  const follow = () =>
    pair.sync(['account'], { from: source, clock, logger, name: folder, onLost: 'resync' });
  const kill = () => process.kill(processes[0]?.pid ?? 0, 'SIGKILL');
  const rowsOf = async (pool: pg.Pool) => {
    const { rows } = await pool.query('select id, n from account order by id');
    return rows.map(({ id, n }) => `${id}: ${n}`);
  };
  const isReplayed = () =>
    vi.waitFor(async () => {
      const { rows } = await primary.query('select pg_current_wal_lsn() as at');
      const text = 'select pg_last_wal_replay_lsn() >= $1::pg_lsn as is';
      expect((await standby.query(text, [rows[0]?.at])).rows[0]?.is).toBe(true);
    }, 30_000);

  test('the stream goes on, and writes nothing twice, if the standby had everything', async () => {
    const sync = await follow();
    await primary.query('insert into account select id, 0 from generate_series(1, 100) id');
    await sync.caughtUp();
    // Now the source hears how far the target has come.
    skippedMs += 20_000;
    await sync.caughtUp();
    await isReplayed();
    kill();
    moveAddress();
    await vi.waitFor(() => expect(sync.status().reason).toContain('is a standby'), 30_000);
    await standby.query('select pg_promote()');
    await standby.query(
      'update account set n = 1 where id <= 10; delete from account where id = 50',
    );
    await sync.caughtUp();
    expect(await rowsOf(pair.to)).toEqual(await rowsOf(standby));
    expect(warnings.filter((text) => text.includes('copied again'))).toEqual([]);
    const { rows } = await pair.to.query('select count(*)::int as n from written');
    expect(rows).toEqual([{ n: 110 }]);
  });

  test('the tables are copied again if the standby lacks changes that were sent', async () => {
    const sync = await follow();
    await primary.query('insert into account select id, 0 from generate_series(1, 100) id');
    await sync.caughtUp();
    await isReplayed();
    await standby.query("alter system set primary_conninfo = ''");
    await standby.query('select pg_reload_conf()');
    await vi.waitFor(async () => {
      expect((await standby.query('select from pg_stat_wal_receiver')).rowCount).toBe(0);
    }, 30_000);
    await primary.query(`update account set n = 7 where id = 1; delete from account where id = 2;
      insert into account values (101, 7)`);
    await sync.caughtUp();
    expect(await rowsOf(pair.to)).toEqual(await rowsOf(primary));
    kill();
    moveAddress();
    await standby.query('select pg_promote()');
    await standby.query('insert into account values (102, 1)');
    await sync.caughtUp();
    expect(await rowsOf(standby)).toHaveLength(101);
    expect(await rowsOf(pair.to)).toEqual(await rowsOf(standby));
    expect(warnings.at(-1)).toContain('all tables are copied again');
  });

  test('rows that are followed by their times go back to what the standby has', async () => {
    await primary.query(`alter table account add updated_at timestamptz not null
      default '2020-01-01';
      insert into account values (1, 0)`);
    const tables = [{ from: 'account', columns: ['n'] }];
    const sync = await pair.sync(tables, {
      from: source,
      clock,
      name: folder,
      onLost: 'resync',
      capture: 'timestamps',
      sweepMs: 3_600_000,
    });
    await isReplayed();
    await standby.query("alter system set primary_conninfo = ''");
    await standby.query('select pg_reload_conf()');
    await vi.waitFor(async () => {
      expect((await standby.query('select from pg_stat_wal_receiver')).rowCount).toBe(0);
    }, 30_000);
    await primary.query('update account set n = 7, updated_at = now()');
    await sync.caughtUp();
    expect(await rowsOf(pair.to)).toEqual(['1: 7']);
    await standby.query('select pg_promote()');
    moveAddress();
    // A step that is under way may still have the former primary.
    await sync.caughtUp();
    skippedMs += 20_000;
    await sync.caughtUp();
    await sync.close();
    expect(await rowsOf(pair.to)).toEqual(['1: 0']);
  });

  test('no change is missing if the primary is killed in the middle of many writes', async () => {
    const sync = await follow();
    let pool = primary;
    let isOver = false;
    let count = 0;
    const write = async () => {
      while (!isOver) {
        const id = Math.floor(random() * 50);
        const text = `insert into account values ($1, 1)
          on conflict (id) do update set n = account.n + 1`;
        await pool.query(text, [id]).then(
          () => count++,
          () => undefined,
        );
      }
    };
    const writers = [write(), write(), write()];
    await vi.waitUntil(() => count > 500, 60_000);
    kill();
    moveAddress();
    await standby.query('select pg_promote()');
    pool = standby;
    const before = count;
    await vi.waitUntil(() => count > before + 500, 60_000);
    isOver = true;
    await Promise.all(writers);
    await sync.caughtUp();
    expect(await rowsOf(pair.to)).toEqual(await rowsOf(standby));
  });
});
