// Copies that wait for the night, or read only so many rows in a second.
import { syncTables } from 'coxswain/databases';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { systemClock } from '../../src/host/index.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

describe.skipIf(server === undefined)('a copy', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await openPair();
  });
  afterAll(() => pair.close());

  const countCopied = async (table: string) => {
    const { rows } = await pair.to.query(`select count(*)::int as n from ${table} where id > 0`);
    return Number(rows[0]?.n);
  };
  /** Resolves once a change that is made now has arrived. */
  const passChange = async (table: string, id: number) => {
    await pair.from.query(`insert into ${table} values (${id})`);
    await vi.waitUntil(
      async () => (await pair.to.query(`select from ${table} where id = ${id}`)).rowCount === 1,
      30_000,
    );
  };

  test('waits for its time of day, while changes are applied', async () => {
    await pair.both('create table nightly (id int primary key)');
    await pair.from.query('insert into nightly select generate_series(1, 300)');
    let time = new Date(2026, 5, 1, 22, 59);
    const clock = { ...systemClock, wallMs: () => time.getTime() };
    const sync = await pair.sync(['nightly'], { clock, between: ['23:00', '01:30'] });
    await passChange('nightly', -1);
    await passChange('nightly', -2);
    expect(await countCopied('nightly')).toBe(0);
    expect(sync.status()).toMatchObject({ state: 'copying', lastSyncTime: undefined });
    time = new Date(2026, 5, 2, 1, 29);
    await sync.caughtUp();
    expect(await countCopied('nightly')).toBe(300);
    time = new Date(2026, 5, 2, 1, 30);
    await pair.to.query('delete from nightly where id = 7');
    const copied = sync.copy();
    await copied;
    await passChange('nightly', -3);
    expect(await countCopied('nightly')).toBe(299);
  });

  test('is repeated at fixed times, however late the process has started', async () => {
    await pair.both('create table daily (id int primary key)');
    await pair.from.query('insert into daily values (1)');
    let timeMs = Date.UTC(2026, 5, 1, 23, 58);
    const clock = { ...systemClock, wallMs: () => timeMs };
    const sync = await pair.sync(['daily'], { clock, copyEveryMs: 86_400_000 });
    await sync.caughtUp();
    const counts: number[] = [];
    for (const minutes of [1, 1, 1, 24 * 60]) {
      await pair.to.query('delete from daily');
      timeMs += minutes * 60_000;
      await sync.caughtUp();
      counts.push(await countCopied('daily'));
    }
    expect(counts).toEqual([0, 1, 0, 1]);
  });

  test('reads no more rows in a second than it may', async () => {
    await pair.both('create table steady (id int primary key)');
    await pair.from.query('insert into steady select generate_series(1, 500)');
    let nowMs = 0;
    const clock = { ...systemClock, now: () => nowMs };
    await pair.sync(['steady'], { clock, maxRowsPerSecond: 100 });
    const isDone = async () => {
      nowMs += 50;
      const count = await countCopied('steady');
      // The first hundred rows need not wait.
      expect(count).toBeLessThanOrEqual(100 + nowMs / 10);
      return count === 500;
    };
    await vi.waitUntil(isDone, { interval: 5, timeout: 30_000 });
  });

  test.each([
    { between: ['1:00', '05:00'] },
    { between: ['05:00', '05:00'] },
    { between: ['05:00'] },
    { between: '01:00-05:00' },
    { maxRowsPerSecond: 0 },
  ])('is refused with %o', async (options) => {
    const databases = { from: { connect: () => {} }, to: { connect: () => {} }, tables: ['t'] };
    const [name = ''] = Object.keys(options);
    await expect(syncTables({ ...databases, ...options } as never)).rejects.toMatchObject({
      code: 'ERR_INVALID_OPTION',
      message: expect.stringContaining(name),
    });
  });
});
