// The consumer of example 15, which applies events from Redis to a database.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { consumeOrders, POSITIONS } from '../../examples/15-databases/event-consumer.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

const put = (id: string, price: string) => ({
  type: 'put',
  key: { id },
  row: { id, item: 'tea', price },
});
const BATCHES = [[put('1', '3')], [{ type: 'delete', key: { id: '1' } }, put('2', '200')]];
const { signal } = new AbortController();

/** The position of a batch is its number. `before` runs before each batch is delivered. */
function eventsOf(delivered: number[], before: () => unknown = () => undefined) {
  return {
    async *read({ after = '0' }) {
      for (let at = Number(after); at < BATCHES.length; at++) {
        await before();
        delivered.push(at + 1);
        yield { changes: BATCHES[at], position: String(at + 1) };
      }
    },
  };
}

describe.skipIf(server === undefined)('a consumer of events', () => {
  let pair: Pair;
  const orders = async (pool) => (await pool.query('select id from orders')).rows;
  beforeAll(async () => {
    pair = await openPair();
    await pair.both(`${POSITIONS}; create table orders (
      id int primary key, item text, price int constraint is_cheap check (price < 100))`);
  });
  afterAll(() => pair.close());

  test('undoes a batch that fails together with its position, and resumes there', async () => {
    const delivered: number[] = [];
    await expect(consumeOrders(eventsOf(delivered), pair.to, signal)).rejects.toThrow('is_cheap');
    expect(await orders(pair.to)).toEqual([{ id: 1 }]);
    await pair.to.query('alter table orders drop constraint is_cheap');
    await consumeOrders(eventsOf(delivered), pair.to, signal);
    expect([delivered, await orders(pair.to)]).toEqual([[1, 2, 2], [{ id: 2 }]]);
  });

  test('writes nothing once another consumer has moved the position', async () => {
    const events = eventsOf([], () => pair.from.query("update positions set position = '2'"));
    await expect(consumeOrders(events, pair.from, signal)).rejects.toThrow('another consumer');
    expect(await orders(pair.from)).toEqual([]);
  });
});
