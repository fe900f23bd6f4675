// Scans of tables whose writers never stop, and are faster than the scan.
import { describe, expect, test } from 'vitest';
import { PostgresTimestampSource } from '../../src/databases/postgres/source/timestamp-source.ts';
import { readTableOptions } from '../../src/databases/shared/table-options.ts';
import { silentLogger, systemClock } from '../../src/host/index.ts';
import { createMemoryTarget } from '../support/databases/followed.ts';
import { lacks, numberedRows, useSides } from '../support/databases/two-sides.ts';
import { PATIENTLY } from '../support/open-cluster/members.ts';

const OLD_ROWS = 30;
const PAGE_ROWS = 10;
/** A scan that has not ended after so many writes is chasing them. The writer then gives up. */
const MAX_WRITES = 600;

const sides = useSides('steady_writes');

/** Appends more than a page of rows whenever the library turns to the source. */
function appendTo(from, table: string) {
  let [writes, isOn] = [0, false];
  const write = async () => {
    if (!isOn || writes === MAX_WRITES) return;
    const first = OLD_ROWS + 1 + 12 * writes++;
    await from.run(`insert into ${table} values ${numberedRows(first, first + 11)}`);
  };
  const { connect, transact } = from.database;
  const hooks =
    connect === undefined
      ? { transact: (...all) => void write() ?? transact(...all) }
      : { connect: () => write().then(() => connect()) };
  return {
    database: { ...from.database, ...hooks },
    /** Expects that `work` ends while the writes continue. */
    during: async <T>(work: () => Promise<T>): Promise<T> => {
      isOn = true;
      const result = await work();
      isOn = false;
      expect(writes).toBeLessThan(MAX_WRITES);
      return result;
    },
  };
}

/** Each look at this clock takes 250 ms, so a copy soon may read its next page. */
function slowPace() {
  let nowMs = 0;
  return { maxRowsPerSecond: PAGE_ROWS, clock: { ...systemClock, now: () => (nowMs += 250) } };
}

describe.each(['postgres', 'mariadb', 'sqlite'])('under steady inserts in %s', (dialect) => {
  const prepare = async () => {
    const { both, from, sync, table, to } = sides(dialect, dialect);
    await both(`create table ${table} (id int primary key, v varchar(9))`);
    await from.run(`insert into ${table} values ${numberedRows(1, OLD_ROWS)}`);
    const query = `select * from ${table} order by id`;
    return { from, to, sync, table, query, writer: appendTo(from, table) };
  };

  test.skipIf(lacks(dialect))('a sweep and a copy end, and lose no row', async () => {
    const { from, query, sync, table, to, writer } = await prepare();
    await to.run(`insert into ${table} values ${numberedRows(-25, -1)}, (9999, 'gone')`);
    const stream = await sync([table], { from: writer.database, deletes: 'sweep', ...slowPace() });
    await writer.during(() => stream.caughtUp());
    await stream.caughtUp();
    expect(await to.rows(query)).toEqual(await from.rows(query));
  });

  test.skipIf(lacks(dialect))('a copy passes rows that are inserted before its end', async () => {
    const { from, query, sync, table, to, writer } = await prepare();
    await from.run(`insert into ${table} values (9999, 'last')`);
    const stream = await sync([table], { from: writer.database, ...slowPace() });
    await writer.during(() => stream.caughtUp());
    await stream.caughtUp();
    expect(await to.rows(query)).toEqual(await from.rows(query));
  });

  test.skipIf(lacks(dialect))('verify ends, and names the rows that differ', async () => {
    const { sync, table, to, writer } = await prepare();
    const stream = await sync([table], { from: writer.database, pollMs: 3_600_000 });
    await stream.caughtUp();
    await to.run(`delete from ${table} where id = ${OLD_ROWS}`);
    await to.run(`insert into ${table} values (9999, 'extra')`);
    expect(await writer.during(() => stream.verify())).toMatchObject({
      missing: [{ key: { id: String(OLD_ROWS) } }],
      mismatch: [],
      extra: [{ key: { id: '9999' } }],
    });
  });
});

describe.skipIf(lacks('postgres'))('the end of a scan', () => {
  test('keeps its type when the last row is deleted from a column without one', async () => {
    const { from, sync, table, to } = sides('sqlite', 'postgres');
    await from.run(`create table ${table} (id primary key); insert into ${table}
      values (1), (6), (7), ('2'), ('5')`);
    await to.run(`create table ${table} (id text primary key)`);
    let nowMs = 0;
    const clock = { ...systemClock, now: () => nowMs };
    const stream = await sync([table], { clock, maxRowsPerSecond: 1 });
    await expect.poll(() => stream.status().recordsSynced, PATIENTLY).toBe(1);
    await from.run(`delete from ${table} where id = '5'`);
    clock.now = () => (nowMs += 1000);
    await stream.caughtUp();
    expect((await to.rows(`select id from ${table} order by id`)).join()).toBe('1,2,6,7');
  });

  test('lets a copy keep its rate while rows are appended', async () => {
    const { both, from, sync, table, to } = sides('sqlite', 'sqlite');
    await both(`create table ${table} (id int primary key, v text)`);
    await from.run(`insert into ${table} values ${numberedRows(1, OLD_ROWS)}`);
    let nowMs = 0;
    const clock = { ...systemClock, now: () => nowMs };
    const stream = await sync([table], { clock, maxRowsPerSecond: PAGE_ROWS });
    const written = () => expect.poll(() => stream.status().recordsSynced, PATIENTLY);
    await written().toBe(PAGE_ROWS);
    await from.run(`insert into ${table} values ${numberedRows(101, 140)}`);
    await written().toBe(PAGE_ROWS + 40);
    nowMs += 1000;
    await written().toBeGreaterThan(PAGE_ROWS + 40);
    expect(await to.rows(`select max(id) from ${table} where id < 100`)).toEqual([[20]]);
  });

  test('is reached in a sink that cannot name its last key', async () => {
    const { from, sync, table } = sides('sqlite', 'sqlite');
    await from.run(`create table ${table} (id int primary key, v text)`);
    await from.run(`insert into ${table} values ${numberedRows(1, OLD_ROWS)}`);
    const { rows, sink } = createMemoryTarget();
    sink.readKeys = async ({ after, limit }) =>
      rows(table)
        .map((row) => Number.parseInt(row, 10))
        .filter((id) => id > Number(after?.['id'] ?? 0))
        .sort((one, other) => one - other)
        .slice(0, limit)
        .map((id) => ({ id: String(id) }));
    const writer = appendTo(from, table);
    const stream = await sync([table], { from: writer.database, to: sink, ...slowPace() });
    await stream.caughtUp();
    await writer.during(() => stream.copy().then(() => stream.caughtUp()));
  });
});

test.skipIf(lacks('postgres'))('caughtUp resolves between sweeps that exceed sweepMs', async () => {
  const { both, from, sync, table } = sides('postgres', 'postgres');
  await both(
    `create table ${table} (id int primary key, updated_at timestamptz not null default now())`,
  );
  await from.run(`insert into ${table} values (1, '2020-01-01')`);
  let looks = 0;
  const clock = { ...systemClock, now: () => 1000 * Math.min(looks++, 1000) };
  const stream = await sync([table], { capture: 'timestamps', sweepMs: 1000, clock });
  await stream.caughtUp();
  expect(looks).toBeLessThan(1000);
});

test.skipIf(lacks('postgres'))(
  'two tables with pages of recent rows catch up together',
  async () => {
    const { from, table } = sides('postgres', 'postgres');
    const names = [`${table}_a`, `${table}_b`];
    for (const name of names) {
      await from.run(
        `create table ${name} (id int primary key, updated_at timestamptz not null default now())`,
      );
    }
    const { signal } = new AbortController();
    const options = { tables: readTableOptions(names), overlapMs: 0, logger: silentLogger };
    const source = new PostgresTimestampSource({ ...options, database: from.database });
    await source.describe(signal);
    await source.open(undefined, 'stream', signal);
    await source.read(signal);
    const reads: (readonly [changes: number, isComplete: boolean])[] = [];
    // These rows stay recent, so each round through a table takes two reads.
    for (const name of [...names, undefined, undefined, undefined]) {
      const rows = "select generate_series(1, 5001), now() + interval '1 day'";
      if (name !== undefined) await from.run(`insert into ${name} ${rows}`);
      const { changes, isComplete } = await source.read(signal);
      reads.push([changes.length, isComplete]);
    }
    expect(reads.join(' ')).toBe('5000,false 5001,false 1,true 0,false 0,true');
  },
);
