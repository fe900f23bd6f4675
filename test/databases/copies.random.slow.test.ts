// Copies of whole tables while others write to them, and while connections break.
import { fromPg } from 'coxswain/databases';
import type pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Faults, withFaults } from '../support/databases/faulty.ts';
import { hasty } from '../support/databases/hasty-clock.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';
import { howMany } from '../support/how-many.ts';
import { seededRandom } from '../support/seed.ts';

const random = seededRandom();

const ROWS = howMany(1000, 10_000);
const TRANSACTIONS = howMany(30, 1000);
const key = () => 1 + Math.floor(random() * ROWS);

/** Each transaction changes a few rows, and some are open for a while. */
async function write(pool: pg.Pool, transactions: number): Promise<void> {
  const client = await pool.connect();
  for (let at = 0; at < transactions; at++) {
    await client.query('begin');
    for (let changes = 0; changes < 1 + (at % 3); changes++) {
      const kind = random();
      if (kind < 0.6) {
        await client.query("update busy set v = nextval('versions') where id = $1", [key()]);
      } else if (kind < 0.8) {
        await client.query('delete from busy where id = $1', [key()]);
      } else {
        const text = "insert into busy values ($1, nextval('versions')) on conflict do nothing";
        await client.query(text, [key()]);
      }
    }
    if (at % 10 === 0) await client.query('select pg_sleep(0.01)');
    await client.query('commit');
  }
  client.release();
}

describe.skipIf(server === undefined)('a copy', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await openPair();
  });
  afterAll(() => pair.close());

  test('ends equal, and takes no row back in time, while others write and it crashes', async () => {
    await pair.both(`create sequence versions;
      create table busy (id int primary key, v bigint, filler text default repeat('x', 500))`);
    await pair.from.query(`insert into busy select g, nextval('versions') from generate_series(1,
      ${ROWS}) g`);
    await pair.to.query(`
      insert into busy select g, 0 from generate_series(${ROWS - 200}, ${ROWS + 200}) g;
      create table back (id int, old bigint, new bigint);
      create function note() returns trigger language plpgsql as $$ begin
        if new.v < old.v then insert into back values (new.id, old.v, new.v); end if;
        return new; end $$;
      create trigger note before update on busy for each row execute function note()`);
    const faults: Faults = { count: 0, rate: 0 };
    const sync = await pair.sync(['busy'], {
      deletes: 'sweep',
      from: withFaults(fromPg(pair.from), faults),
      to: withFaults(fromPg(pair.to), faults),
      clock: hasty,
    });
    faults.rate = 0.03;
    await Promise.all([1, 2, 3].map(() => write(pair.from, TRANSACTIONS)));
    faults.rate = 0;
    await sync.caughtUp();
    await pair.same('select * from busy order by id');
    expect((await pair.to.query('select * from back')).rows).toEqual([]);
    const { errorCount, rejected } = sync.status();
    expect([errorCount > 0, rejected]).toEqual([true, 0]);
    // Both connections may break in the same attempt.
    expect(errorCount).toBeLessThanOrEqual(faults.count);
  });

  test('continues where it was interrupted', async () => {
    await pair.both('create table large (id int primary key, filler text)');
    await pair.from.query(`insert into large select g, repeat('x', 1000)
      from generate_series(1, 3000) g`);
    const faults: Faults = { count: 0, rate: 0 };
    const to = withFaults(fromPg(pair.to), faults);
    const first = await pair.sync(['large'], { to, clock: hasty });
    // Enough for a few pages.
    faults.left = 34;
    while (faults.count === 0) await pair.from.query('select');
    await first.close();
    const copied = (await pair.to.query('select id from large')).rowCount ?? 0;
    expect(copied).toBeGreaterThan(0);
    expect(copied).toBeLessThan(3000);
    const second = await pair.sync(['large']);
    await second.caughtUp();
    await pair.same('select id from large order by id');
    expect(second.status().recordsSynced).toBe(3000 - copied);
  });

  test('deletes rows whose keys the source could not even have', async () => {
    await pair.from.query('create table small (id int primary key, email text unique)');
    await pair.to.query('create table small (id bigint primary key, email text unique)');
    await pair.from.query("insert into small values (1, 'a'), (2, 'b')");
    // One has the unique value of another row, and one a key that is too large for the source.
    await pair.to.query("insert into small values (9, 'a'), (99999999999, 'c'), (2, 'd')");
    const sync = await pair.sync(['small'], { deletes: 'sweep' });
    await sync.caughtUp();
    expect(await pair.same('select * from small order by id')).toEqual(['(1,a)', '(2,b)']);
  });

  test('finds every extra row among thousands', async () => {
    await pair.both('create table swept (id int primary key)');
    await pair.from.query('insert into swept select g * 7 from generate_series(1, 500) g');
    await pair.to.query('insert into swept select generate_series(1, 3500)');
    const sync = await pair.sync(['swept'], { deletes: 'sweep' });
    await sync.caughtUp();
    expect(await pair.same('select * from swept order by id')).toHaveLength(500);
  });

  test('leaves other rows alone if they are to be kept', async () => {
    await pair.both('create table shared (id int primary key)');
    await pair.from.query('insert into shared values (1)');
    await pair.to.query('insert into shared values (2)');
    const sync = await pair.sync(['shared'], { deletes: 'keep' });
    await sync.caughtUp();
    expect((await pair.to.query('select id from shared order by id')).rowCount).toBe(2);
  });

  test('can be repeated, and then mends what somebody has changed in the target', async () => {
    await pair.both('create table mended (id int primary key, v int)');
    await pair.from.query('insert into mended select g, g from generate_series(1, 100) g');
    const sync = await pair.sync(['mended']);
    await sync.caughtUp();
    await pair.to.query('update mended set v = 0 where id < 9; delete from mended where id = 50');
    await pair.to.query('insert into mended values (101)');
    await sync.copy(['mended']);
    await sync.caughtUp();
    expect(await pair.same('select * from mended order by id')).toHaveLength(100);
    await expect(sync.copy(['mendet'])).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
  });

  test('is made of an added table, of a new column, and after triggers were off', async () => {
    await pair.both(`create table one (id int primary key); create table two (id int primary key)`);
    await pair.from.query('insert into one values (1); insert into two values (1)');
    const restart = async (tables: readonly string[]) => {
      const sync = await pair.sync(tables, { name: 'numbers' });
      await sync.caughtUp();
      await sync.close();
      for (const table of tables) await pair.same(`select * from ${table} order by id`);
      return sync.status().recordsSynced;
    };
    expect(await restart(['one'])).toBe(1);
    expect(await restart(['one', 'two'])).toBe(1);
    await pair.both('alter table one add column v int default 5');
    expect(await restart(['one', 'two'])).toBe(1);
    await pair.from.query(`alter table two disable trigger all; insert into two values (2)`);
    expect(await restart(['one', 'two'])).toBe(2);
    expect(await restart(['one', 'two'])).toBe(0);
  });
});
