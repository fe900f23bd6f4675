// One batch is read while the one before it is written. Here, something goes wrong at that moment.
import { fromPg, type SqlDatabase, type TableSync } from 'coxswain/databases';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { systemClock } from '../../src/host/index.ts';
import { drained } from '../support/databases/drained.ts';
import { hasty } from '../support/databases/hasty-clock.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

/** `before` is called with each statement. */
function observed(database: SqlDatabase, before: (text: string) => Promise<void>): SqlDatabase {
  return {
    ...database,
    connect: async () => {
      const connection = await database.connect();
      return {
        release: (error) => connection.release(error),
        query: async (text, values) => {
          await before(text);
          return connection.query(text, values);
        },
      };
    },
  };
}

describe.skipIf(server === undefined)('with two batches in flight, nothing is lost', () => {
  let pair: Pair;
  let sync: TableSync;
  /** The number of batches that were begun to be read. */
  let reads = 0;
  let hasWritten = false;
  let now = 0;
  /** Called before the first batch is committed, while the second one is being read. */
  let meanwhile: (() => Promise<void>) | undefined;

  beforeAll(async () => {
    pair = await openPair();
  });
  beforeEach(async () => {
    await pair.from.query('create table item (id int primary key, v int)');
    await pair.to.query('create table item (id int primary key, v int check (v <> 13))');
    const from = observed(fromPg(pair.from), async (text) => {
      if (text.endsWith('select pg_current_snapshot()')) reads++;
    });
    const to = observed(fromPg(pair.to), async (text) => {
      hasWritten ||= text.startsWith('insert into "public"."item"');
      if (text !== 'commit' || !hasWritten || meanwhile === undefined) return;
      const work = meanwhile;
      meanwhile = undefined;
      while (reads < 2) await pair.from.query('select');
      await work();
    });
    const clock = { ...hasty, now: () => systemClock.now() + now };
    sync = await pair.sync(['item'], { from, to, clock, onLost: 'resync' });
    await sync.caughtUp();
  });
  afterAll(() => pair.close());

  /** More rows than fit into two batches; the target refuses one of the first. */
  const catchUp = async (work: () => Promise<void>) => {
    [hasWritten, reads, meanwhile] = [false, 0, work];
    await pair.from.query('insert into item select g, g from generate_series(1, 25000) g');
    await drained(sync);
    expect(meanwhile).toBeUndefined();
  };
  const end = async (rows: number) => {
    expect(await pair.same('select * from item where v <> 13 order by id')).toHaveLength(rows);
    await sync.uninstall();
    await pair.both('drop table item');
  };

  test('when the target breaks before it commits the first one', async () => {
    await catchUp(() => Promise.reject(new Error('the connection broke')));
    expect(sync.status()).toMatchObject({ errorCount: 1, rejected: 1 });
    await end(24_999);
  });

  test('when the target refuses a row of the first one, which is then corrected', async () => {
    await catchUp(async () => undefined);
    expect(sync.status()).toMatchObject({ errorCount: 0, rejected: 1 });
    expect(await sync.rejected()).toMatchObject([{ key: { id: '13' }, code: '23514' }]);
    // This is a batch of many rows, one of which was refused before.
    await pair.from.query('update item set v = v + 100000');
    await sync.caughtUp();
    expect(sync.status()).toMatchObject({ errorCount: 0, rejected: 0 });
    await end(25_000);
  });

  test('when another process takes the stream over', async () => {
    let other: Promise<TableSync> | undefined;
    await catchUp(async () => {
      // It waits until the batch is committed, which this process still does.
      other = pair.sync(['item'], { clock: hasty });
    }).catch((error: unknown) => expect(error).toMatchObject({ code: 'ERR_FENCED' }));
    const next = await other;
    await pair.from.query('insert into item values (0, 0)');
    await drained(next);
    await next?.close();
    await expect(sync.caughtUp()).rejects.toMatchObject({ code: 'ERR_FENCED' });
    await end(25_000);
  });

  test('when the source is restored to an older state', async () => {
    await catchUp(async () => {
      // As in a backup that was made before the source heard of the last cursor.
      await pair.from.query(`delete from item where id % 2 = 0; delete from coxswain.change;
        update coxswain.reader set released = released - 1`);
    });
    now += 10_000;
    await drained(sync);
    const [error] = sync.status().recentErrors;
    expect(error?.message).toMatch(/the database was restored to an older state$/);
    await end(12_499);
  });
});
