// A router in front of a primary and a real standby, whose replay the test stops.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type DatabaseSession, ReadWriteRouter } from 'coxswain/databases';
import { ManualClock } from 'coxswain/testkit';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import {
  copyData,
  createData,
  type PostgresProcess,
  startPostgres,
} from '../../examples/15-databases/local/postgres-process.ts';
import { findPrograms } from '../../examples/15-databases/local/postgres-programs.ts';

const programs = findPrograms();
if (programs === undefined) {
  console.warn('Tests with a standby are skipped: no PostgreSQL is installed here.');
}

const isStandby = async (client: pg.PoolClient) => {
  const { rows } = await client.query('select pg_is_in_recovery() as is');
  return rows[0]?.is === true;
};
const countRows = async (client: pg.PoolClient) => {
  const { rows } = await client.query('select count(*)::int as n from t');
  return Number(rows[0]?.n);
};
const addRow = (client: pg.PoolClient) => client.query('insert into t default values');

describe.skipIf(programs === undefined)('a ReadWriteRouter with a standby', () => {
  let folder = '';
  let remove: () => void;
  let first: PostgresProcess;
  let second: PostgresProcess;
  let one: pg.Pool;
  let other: pg.Pool;

  beforeAll(async () => {
    const data = await createData(programs ?? '');
    ({ folder, remove } = data);
    const copy = await copyData(folder, '-standby');
    first = await startPostgres(programs ?? '', folder, []);
    writeFileSync(join(copy, 'standby.signal'), '');
    const source = `primary_conninfo=host=127.0.0.1 port=${first.port} user=postgres`;
    second = await startPostgres(programs ?? '', copy, [source]);
    const options = { host: '127.0.0.1', user: 'postgres', database: 'postgres' };
    one = new pg.Pool({ ...options, port: first.port });
    other = new pg.Pool({ ...options, port: second.port });
    await one.query('create table t (id int generated always as identity)');
  });
  afterAll(async () => {
    await Promise.all([one.end(), other.end()]);
    await Promise.all([first.stop(), second.stop()]);
    remove();
    rmSync(`${folder}-standby`, { recursive: true });
  });

  const replayed = (router: ReadWriteRouter<pg.PoolClient>, token: string) =>
    vi.waitFor(async () => expect(await router.read(isStandby, { token })).toBe(true), 10_000);

  test('reads after a write include it, on the primary until the standby has it', async () => {
    const router = new ReadWriteRouter({ servers: [other, one] });
    const start = await router.write(countRows);
    await replayed(router, start.token);
    await other.query('select pg_wal_replay_pause()');
    await vi.waitFor(async () => {
      const { rows } = await other.query('select pg_get_wal_replay_pause_state() as state');
      expect(rows[0]?.state).toBe('paused');
    }, 10_000);
    const session: DatabaseSession = {};
    const { token } = await router.write(addRow, { session });
    // Without a token, the standby answers, and lacks the row.
    expect(await router.read(countRows)).toBe(start.value);
    expect(await router.read(countRows, { token })).toBe(start.value + 1);
    expect(await router.read(countRows, { session })).toBe(start.value + 1);
    expect(await router.read(isStandby, { token })).toBe(false);
    // Another process, which knows nothing but the token.
    const fresh = new ReadWriteRouter({ servers: [other, one] });
    expect(await fresh.read(countRows, { token })).toBe(start.value + 1);
    await other.query('select pg_wal_replay_resume()');
    await replayed(router, token);
    expect(await router.read(countRows, { session })).toBe(start.value + 1);
  });

  test('a standby that has replayed everything is new enough, even if nobody writes', async () => {
    // The next record would go behind the header of a new file.
    await one.query('select pg_switch_wal()');
    const router = new ReadWriteRouter({ servers: [one, other], maxStalenessMs: 0 });
    await vi.waitFor(async () => expect(await router.read(isStandby)).toBe(true), 10_000);
  });

  test('a standby that is older than maxStalenessMs does not answer', async () => {
    const clock = new ManualClock();
    const router = new ReadWriteRouter({ servers: [one, other], clock });
    const { token } = await router.write(addRow);
    await replayed(router, token);
    await other.query('select pg_wal_replay_pause()');
    await router.write(addRow);
    await clock.advance(999);
    expect(await router.read(isStandby, { maxStalenessMs: 1000 })).toBe(true);
    await clock.advance(2000);
    expect(await router.read(isStandby, { maxStalenessMs: 1000 })).toBe(false);
    await other.query('select pg_wal_replay_resume()');
  });

  test('after a failover, writes go to the new primary and never to the former one', async () => {
    const router = new ReadWriteRouter({ servers: [one, other] });
    const session: DatabaseSession = {};
    const { token } = await router.write(addRow, { session });
    await replayed(router, token);
    const count = await router.read(countRows, { token });
    await first.stop();
    expect(await router.read(countRows, { token })).toBe(count);
    await expect(router.write(addRow)).rejects.toMatchObject({
      code: 'ERR_DATABASE',
      outcome: 'not-applied',
      retryable: true,
      message: expect.stringContaining(`127.0.0.1:${second.port}: it is a standby`),
    });
    await other.query('select pg_promote()');
    const written = await router.write(addRow);
    expect(written.token).toMatch(/^2-/);
    expect(await router.read(countRows, { session })).toBe(count + 1);
    expect(session.databaseToken).toMatch(/^2-/);
    // The former primary comes back, and takes itself for the primary.
    first = await startPostgres(programs ?? '', folder, [], first.port);
    expect(await router.read(countRows)).toBe(count + 1);
    const fresh = new ReadWriteRouter({ servers: [one, other] });
    expect((await fresh.write(countRows)).value).toBe(count + 1);
    expect(await fresh.read(countRows)).toBe(count + 1);
  });
});
