// The consumer of example 15, which applies events from Redis to a database.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { consumeOrders, POSITIONS } from '../../examples/15-databases/event-consumer.ts';
import { openPair, type Pair, server } from '../support/databases/pair.ts';

const put = (id: string, price: string, item = `item ${id}`) => ({
  type: 'put',
  key: { id },
  row: { id, item, price },
});
const BATCHES = [[put('1', '3')], [{ type: 'delete', key: { id: '1' } }, put('2', '4')]];
const { signal } = new AbortController();

/** The position of a batch is its number. `before` runs before each batch is delivered. */
function eventsOf(delivered: number[], before: () => unknown = () => undefined, batches = BATCHES) {
  return {
    async *read({ after = '0' }) {
      for (let at = Number(after); at < batches.length; at++) {
        await before();
        delivered.push(at + 1);
        yield { changes: batches[at], position: String(at + 1) };
      }
    },
  };
}

describe.skipIf(server === undefined)('a consumer of events', () => {
  let pair: Pair;
  const orders = async (pool) => (await pool.query('select id from orders order by id')).rows;
  beforeAll(async () => {
    pair = await openPair();
    await pair.both(`${POSITIONS}; create table orders (
      id int primary key, item text unique deferrable initially deferred,
      price int constraint is_cheap check (price < 100))`);
  });
  afterAll(() => pair.close());

  const restart = () =>
    pair.to.query('update positions set position = null; truncate orders, dead_letters');
  const letters = async () => (await pair.to.query('select * from dead_letters order by 1')).rows;

  test('sets refused rows aside, and continues with the others', async () => {
    const batches = [
      [put('1', '200'), put('2', '3'), put('3', 'free'), put('4', '\0'), put('5', '3', 'same')],
      [put('6', '3', 'same'), put('3', '4'), put('1', '300'), { type: 'delete', key: { id: '4' } }],
    ];
    await consumeOrders(eventsOf([], undefined, batches), pair.to, signal);
    expect(await orders(pair.to)).toEqual([{ id: 2 }, { id: 3 }, { id: 5 }]);
    expect(await letters()).toEqual([
      {
        row_key: '{"id":"1"}',
        event: JSON.stringify(put('1', '300')),
        reason: expect.stringContaining('is_cheap'),
      },
      expect.objectContaining({ row_key: '{"id":"6"}' }),
    ]);
  });

  test('undoes a batch together with its position if no row is to blame', async () => {
    await restart();
    const delivered: number[] = [];
    const rename = (names: string) => pair.to.query(`alter table orders rename ${names}`);
    const broken = eventsOf(delivered, () => delivered.length === 1 && rename('price to cost'));
    await expect(consumeOrders(broken, pair.to, signal)).rejects.toThrow('does not exist');
    expect([await orders(pair.to), await letters()]).toEqual([[{ id: 1 }], []]);
    await rename('cost to price');
    await consumeOrders(eventsOf(delivered), pair.to, signal);
    expect([delivered, await orders(pair.to)]).toEqual([[1, 2, 2], [{ id: 2 }]]);
  });

  test('writes nothing once another consumer has moved the position', async () => {
    const events = eventsOf([], () => pair.from.query("update positions set position = '2'"));
    await expect(consumeOrders(events, pair.from, signal)).rejects.toThrow('another consumer');
    expect(await orders(pair.from)).toEqual([]);
  });
});
