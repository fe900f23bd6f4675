// A first copy advances however busy its source is, and no batch makes a server scan a table.
import { syncTables } from 'coxswain/databases';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { systemClock } from '../../src/host/index.ts';
import { createMemoryTarget } from '../support/databases/followed.ts';
import { createStreams, has, openPlace, type Place } from '../support/databases/places.ts';
import { numberedRows } from '../support/databases/two-sides.ts';

describe.skipIf(!has('postgres'))('a first copy', () => {
  let [from, to]: Place[] = [];
  beforeAll(async () => {
    [from, to] = [await openPlace('sqlite', 'busy_a'), await openPlace('postgres', 'busy_b')];
  });
  afterAll(() => Promise.all([from.close(), to.close()]));

  test('gets as much time as the changes take', async () => {
    await from.run(`create table big (id int primary key, v text);
      create table busy (id integer primary key);
      insert into big values ${numberedRows(1, 20_000)}`);
    const { sink } = createMemoryTarget();
    let [now, pages, batches] = [0, 0, 0];
    const apply: typeof sink.apply = async (batch, signal) => {
      const isChange = batch.changes.some(({ table }) => table === 'busy');
      const isCopying = JSON.parse(batch.progress).some(({ table }) => table === 'big');
      if (batch.changes.some(({ table }) => table === 'big')) pages++;
      else if (isChange && isCopying) batches++;
      now += isChange ? 100 : 10;
      if (isCopying) await from.run('insert into busy default values');
      return sink.apply(batch, signal);
    };
    const clock = { ...systemClock, now: () => now };
    await using sync = await syncTables({
      from: from.database,
      to: { ...sink, apply },
      tables: 'all',
      clock,
    });
    await sync.caughtUp();
    expect(batches).toBeGreaterThan(0);
    expect(batches).toBeLessThan(pages / 2);
  });

  test('writes no order and its item as a cycle while their customer is missing', async () => {
    const schema = `create table customers (id int primary key);
      create table orders (id int primary key, up int references customers);
      create table items (id int primary key, up int references orders)`;
    await from.run(`pragma foreign_keys = off; ${schema};
      insert into orders values (1, 9), (2, 9); insert into items values (1, 1), (2, 2)`);
    await to.run(schema);
    const statements: string[] = [];
    const streams = createStreams();
    const sync = await streams.start(
      from,
      watched(to, (text) => statements.push(text)),
      ['customers', 'orders', 'items'],
      { writeAs: 'origin' },
    );
    expect(await sync.retry()).toBe(4);
    await streams.close();
    expect(statements.filter((text) => text.startsWith('with step0'))).toEqual([]);
  });
});

test.skipIf(!has('mysql'))(
  'a join with a batch demands the index of the key, by its name',
  async () => {
    const places = [await openPlace('mysql', 'hint_a'), await openPlace('mysql', 'hint_b')];
    const joins: string[] = [];
    const [from, to] = places.map((place) =>
      watched(place, (text) => /json_table.*join `t`/s.test(text) && joins.push(text)),
    );
    for (const place of places)
      await place.run('create table t (id int not null, v int, unique `the key` (id))');
    const streams = createStreams();
    const sync = await streams.start(from, to, ['t']);
    const write = async (statement: string) => {
      await places[0].run(statement);
      await sync.caughtUp();
    };
    await write('insert into t values (1, 1), (2, 2)');
    await write('delete from t where id = 2');
    expect(new Set(joins.map((text) => text.trim().split(' ')[0]))).toEqual(
      new Set(['select', 'update', 'delete']),
    );
    expect(joins.filter((text) => !text.includes('force index (`the key`)'))).toEqual([]);
    // The server refuses a hint for an index that it ignores.
    await places[1].run(
      'alter table t add w int auto_increment primary key, add unique spare (id)',
    );
    await places[1].run('alter table t alter index `the key` ignored');
    await write('update t set v = 5');
    expect(await places[1].rows('select id, v from t')).toEqual(['1|5']);
    await streams.close();
    await Promise.all(places.map((place) => place.close()));
  },
);

/** The same database, which shows each of its statements to `see`. */
function watched({ database }: Place, see: (text: string) => unknown): Pick<Place, 'database'> {
  const connect = async () => {
    const connection = await database.connect();
    const run = connection.query.bind(connection);
    const query = (text, values) => {
      see(text);
      return run(text, values);
    };
    return Object.assign(connection, { query });
  };
  return { database: { ...database, connect } };
}
