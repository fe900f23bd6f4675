// Tables that are followed by the time of the last write, with no more than the right to read.
import { fromPg, type SqlDatabase } from 'coxswain/databases';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { CommitBounds } from '../../src/databases/postgres/source/commit-bounds.ts';
import { PostgresTimestampSource } from '../../src/databases/postgres/source/timestamp-source.ts';
import { readTableOptions } from '../../src/databases/shared/table-options.ts';
import { silentLogger, systemClock } from '../../src/host/index.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';
import { howMany } from '../support/how-many.ts';
import { seededRandom } from '../support/seed.ts';

const random = seededRandom();

describe.skipIf(server === undefined)('syncTables with timestamps', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await openPair();
    await pair.from.query(`
      create function touch() returns trigger language plpgsql as $$ begin
        new.updated_at = now(); return new; end $$`);
  });
  afterAll(() => pair.close());

  const create = async (table: string, type = 'timestamptz') => {
    await pair.both(
      `create table ${table} (id int primary key, v int, updated_at ${type} not null)`,
    );
    await pair.from.query(`create trigger touch before insert or update on ${table}
      for each row execute function touch()`);
  };

  test('misses no transaction that was open for long, however many rows came later', async () => {
    await create('times');
    const sync = await pair.sync(['times'], { capture: 'timestamps', sweepMs: 3_600_000 });
    await sync.caughtUp();
    const slow = await pair.from.connect();
    await slow.query('begin; insert into times values (1, 0)');
    for (let round = 1; round < 4; round++) {
      const ids = `generate_series(${round * 1000}, ${round * 1000 + 999})`;
      await pair.from.query(`insert into times select g, 1 from ${ids} g`);
      await sync.caughtUp();
    }
    expect((await pair.to.query('select from times')).rowCount).toBe(3000);
    await slow.query('commit');
    slow.release();
    await sync.caughtUp();
    expect(await pair.same('select * from times order by id')).toHaveLength(3001);
    expect(sync.status().recordsSynced).toBe(3001);
  });

  test('holds its bound before an open transaction, while the clock goes on', async () => {
    const slow = await pair.from.connect();
    onTestFinished(() => slow.release(true));
    await slow.query('begin');
    const holds = async (condition: string, ...values: unknown[]) =>
      (await slow.query(`select ${condition} as so`, values)).rows[0].so;
    const isNextSecond = "date_trunc('second', clock_timestamp()) > now()";
    await vi.waitUntil(() => holds(isNextSecond), { timeout: 20_000 });
    const { times } = await new CommitBounds(fromPg(pair.from), 0).read(
      new AbortController().signal,
    );
    expect(await holds("$1 <= now() - interval '1 second'", times?.withZone)).toBe(true);
  });

  test('misses no row that commits behind the place that a long round has reached', async () => {
    await pair.from.query(`create table long_round (id int primary key, updated_at timestamptz);
      insert into long_round select g, '2024-01-01'::timestamptz + g * interval '1 minute'
      from generate_series(1, 120) g`);
    // What the server would say of its open transactions.
    let bound = '2024-01-01 00:00+00';
    const real = fromPg(pair.from);
    const database: SqlDatabase = {
      label: real.label,
      connect: async () => {
        const connection = await real.connect();
        return {
          release: (error) => connection.release(error),
          query: async (text, values) =>
            text.includes('pg_stat_activity')
              ? { rows: [[bound, bound, 't']], count: 1 }
              : connection.query(text, values),
        };
      },
    };
    const tables = readTableOptions(['long_round']);
    const source = new PostgresTimestampSource({
      database,
      tables,
      overlapMs: 0,
      logger: silentLogger,
    });
    const { signal } = new AbortController();
    await source.describe(signal);
    await source.open(undefined, 'test', signal);
    bound = '2024-01-01 00:10+00';
    expect((await source.read(signal)).isComplete).toBe(false);
    // It began at minute 15, and commits when the round is at minute 50.
    await pair.from.query("insert into long_round values (999, '2024-01-01 00:15+00')");
    bound = '2024-01-01 03:00+00';
    while (!(await source.read(signal)).isComplete);
    const { changes } = await source.read(signal);
    expect(changes).toMatchObject([{ type: 'put', key: { id: '999' } }]);
  });

  test('ends equal while many write, some of them slowly', async () => {
    await create('crowded');
    const sync = await pair.sync(['crowded'], {
      capture: 'timestamps',
      sweepMs: 3_600_000,
      pollMs: 1,
    });
    // A transaction is open for longer than the second that the bound allows for, now and then.
    const pauses = () => (random() < howMany(0, 0.03) ? 1.5 : 0.01);
    const write = async () => {
      const client = await pair.from.connect();
      for (let at = 0; at < howMany(10, 300); at++) {
        const first = Math.floor(random() * 5000);
        const rest = random() < 0.2 ? `select pg_sleep(${pauses()});` : '';
        await client.query(`begin; ${rest}
          insert into crowded select g, ${at} from generate_series(${first}, ${first + 99}) g
          on conflict (id) do update set v = excluded.v; ${rest} commit`);
      }
      client.release();
    };
    await Promise.all([write(), write(), write()]);
    await sync.caughtUp();
    await pair.same('select * from crowded order by id');
  });

  test('works with times without a zone, whatever the zone of the server is', async () => {
    await create('local', 'timestamp');
    const { database } = pair.from.options;
    await pair.from.query(`alter database ${database} set timezone = 'America/New_York'`);
    const pool = new pg.Pool({ ...server, database });
    const sync = await pair.sync(['local'], {
      from: fromPg(pool),
      copyEveryMs: 86_400_000,
      capture: 'timestamps',
      sweepMs: 3_600_000,
    });
    await pool.query('insert into local values (1, 1)');
    await sync.caughtUp();
    await pool.query('update local set v = 2');
    await sync.caughtUp();
    expect((await pair.to.query('select v from local')).rows).toEqual([{ v: 2 }]);
    await sync.close();
    await pool.end();
  });

  test('finds deleted rows by a mark at once, and others when it compares the keys', async () => {
    await create('marked');
    await pair.from.query('alter table marked add deleted_at timestamptz');
    await pair.from.query('insert into marked values (1, 1), (2, 2), (3, 3)');
    let lateMs = 0;
    const clock = { ...systemClock, now: () => systemClock.now() + lateMs };
    const columns = ['v', 'updated_at'];
    const table = { from: 'marked', columns, deletedColumn: 'deleted_at' };
    const sync = await pair.sync([table], { capture: 'timestamps', sweepMs: 3_600_000, clock });
    await sync.caughtUp();
    const left = async () =>
      (await pair.to.query('select id from marked')).rows.map(({ id }) => id);
    await pair.from.query('update marked set deleted_at = now() where id = 1');
    await sync.caughtUp();
    expect(await left()).toEqual([2, 3]);
    await pair.from.query('delete from marked where id = 2');
    lateMs = 3_700_000;
    await sync.caughtUp();
    expect(await left()).toEqual([3]);
  });

  test('needs no right but to read, and writes nothing into the source', async () => {
    await create('readable');
    const role = `${server?.prefix}_times`;
    await pair.from.query(`create role ${role} login; grant select on readable to ${role};
      insert into readable values (1, 1)`);
    const { database } = pair.from.options;
    const pool = new pg.Pool({ ...server, database, user: role });
    const warnings: string[] = [];
    const warn = (_: object, message: string) => warnings.push(message);
    const logger = { debug: warn, info: warn, warn, error: warn };
    const from = fromPg(pool);
    const sync = await pair.sync(['readable'], {
      from,
      capture: 'timestamps',
      sweepMs: 3_600_000,
      overlapMs: 60_000,
      logger,
    });
    await sync.caughtUp();
    await pair.same('select * from readable');
    expect(warnings).toEqual([]);
    await sync.close();
    await pool.end();
    await pair.from.query(`drop owned by ${role}; drop role ${role}`);
    const triggers = "select from pg_trigger where tgrelid = 'readable'::regclass";
    expect((await pair.from.query(triggers)).rowCount).toBe(1);
  });

  test('refuses a column that is missing, or no time', async () => {
    await pair.both('create table timeless (id int primary key)');
    const sync = (updatedColumn?: string) =>
      pair.sync([{ from: 'timeless', updatedColumn }], {
        capture: 'timestamps',
        sweepMs: 3_600_000,
      });
    await expect(sync()).rejects.toThrow('column updated_at of table timeless does not exist');
    await expect(sync('id')).rejects.toThrow('is of type integer, not a timestamp');
  });
});
