// A first copy advances, however much time the changes of a busy source take.
import { syncTables } from 'coxswain/databases';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { systemClock } from '../../src/host/index.ts';
import { createMemoryTarget } from '../support/databases/followed.ts';
import { createStreams, has, openPlace, type Place } from '../support/databases/places.ts';
import { numberedRows } from '../support/databases/two-sides.ts';

describe.skipIf(!has('postgres', 'sqlite'))('a first copy', () => {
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
      if (batch.changes.some(({ table }) => table === 'big')) pages++;
      else if (isChange && batch.progress.includes('big')) batches++;
      now += isChange ? 100 : 10;
      if (batch.progress.includes('big')) await from.run('insert into busy default values');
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
    const connect = async () => {
      const connection = await to.database.connect();
      const query = connection.query.bind(connection);
      return Object.assign(connection, {
        query: (text, values) => statements.push(text) && query(text, values),
      });
    };
    const streams = createStreams();
    const sync = await streams.start(
      from,
      { database: { ...to.database, connect } },
      ['customers', 'orders', 'items'],
      { writeAs: 'origin' },
    );
    expect(await sync.retry()).toBe(4);
    await streams.close();
    expect(statements.filter((text) => text.startsWith('with step0'))).toEqual([]);
  });
});
