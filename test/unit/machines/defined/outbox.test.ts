// The rules of an outbox, entry by entry.
import { Readable } from 'node:stream';
import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { createPrng, nextFloat } from '../../../../src/lib/prng.ts';
import { shopParts } from '../../../support/cluster/shop.ts';
import type { Untyped } from '../../../support/defined/bank.ts';

const Shop = defineMachine({
  ...shopParts({ attempts: 2, retryDelayMs: 100 }),
});
const ERROR = { name: 'Error', message: 'no', code: undefined };

function driven() {
  const machine = Shop.create();
  const entry = { index: 0, term: 1, timeMs: 0, machineVersion: 1, random: () => 0 };
  const apply = (call) => machine.apply(call, { ...entry, index: ++entry.index })[1];
  const exchange = (consumer: string, more: object = {}) => {
    const lease = { consumer, sequence: entry.index, leaseMs: 1000 };
    return apply([
      '',
      1,
      { type: 'exchange', name: 'charge', ...lease, ended: [], room: 9, ...more },
    ]);
  };
  const taken = (consumer: string, more?: object) =>
    exchange(consumer, more).handed.map(([number, attempt]) => `${number}.${attempt}`);
  apply(Shop.call('send', ['charge', 'first']));
  return { apply, entry, exchange, machine, taken };
}

test('a lease ends at its time, unless a new term has begun', () => {
  const { entry, taken } = driven();
  expect(taken('a')).toEqual(['1.1']);
  Object.assign(entry, { term: 2, timeMs: 5000 });
  expect(taken('b')).toEqual([]);
  entry.timeMs = 5999;
  expect(taken('b')).toEqual([]);
  entry.timeMs = 6000;
  expect(taken('b')).toEqual(['1.2']);
});

test('only the attempt that is held can end a message, and only once', () => {
  const { entry, exchange, machine, taken } = driven();
  taken('a');
  entry.timeMs = 1000;
  taken('b');
  entry.timeMs = 2000;
  expect(taken('a')).toEqual(['1.3']);
  exchange('b', { ended: [[1, 3, 'done', 'not its own']] });
  exchange('a', { ended: [[1, 1, 'done', 'too late']] });
  exchange('a', { ended: [1, 2].map((n) => [1, 3, 'done', n]) });
  expect(machine.state.ends).toEqual([['done', 'first', 1]]);
});

test('a message whose reply was lost is taken back, but not by an overtaken request', () => {
  const { exchange, taken } = driven();
  taken('a', { sequence: 1 });
  expect(taken('a', { sequence: 3, running: [] })).toEqual(['1.1']);
  exchange('a', { sequence: 2, running: [], room: 0 });
  expect(taken('b')).toEqual([]);
  expect(exchange('a', { sequence: 4, running: [1, 7] })).toMatchObject({ held: 1, lost: [7] });
});

test.each([
  null,
  { type: 'exchange' },
  { type: 'drop', after: 0, limit: 1e9 },
  {
    type: 'exchange',
    name: 'charge',
    consumer: 'a',
    sequence: 1,
    leaseMs: 1,
    room: 1,
    ended: [[1, 1, 'threw', 7]],
  },
])('the request %j is refused, and changes nothing', (request) => {
  const { apply, machine } = driven();
  const digest = machine.digest();
  expect([apply(['', 1, request]), machine.digest()]).toEqual(['malformed', digest]);
});

test.each([1, 2])(
  'a machine that is restored again and again does the same: seed %i',
  async (seed) => {
    const prng = createPrng(seed);
    const pick = (...items) => items[Math.floor(nextFloat(prng) * items.length)];
    const [steady, restored] = [driven(), driven()];
    const held: Untyped[] = [];
    const keys = new Map<number, string | undefined>([[1, undefined]]);
    for (let step = 0; step < 200; step++) {
      const [consumer, key, passedMs] = [
        pick('a', 'b', 'c'),
        pick('k', 'l', undefined),
        pick(0, 20, 400),
      ];
      const how = pick('done', 'done', 'threw', 'final', 'aborted', 'unsaved');
      const mine = held.filter((each) => each.consumer === consumer).slice(pick(-1, -2));
      const ended = mine.map(({ message }) => [message[0], message[1], how, ERROR]);
      const request = { ended, room: pick(0, 1, 3), running: pick(undefined, undefined, []) };
      const act = pick(
        ({ apply }) => apply(Shop.call('send', ['charge', { step }, key])),
        ({ exchange }) => exchange(consumer, request),
        ({ exchange }) => exchange(consumer, request),
        ({ apply }) => apply(['', 1, { type: step % 4 ? 'retry' : 'drop', after: 0, limit: 2 }]),
      );
      const [reply, again] = [steady, restored].map((each) => {
        Object.assign(each.entry, { timeMs: each.entry.timeMs + passedMs, term: 1 + (step >> 6) });
        return act(each);
      });
      expect(again).toEqual(reply);
      if (typeof reply === 'string') keys.set(keys.size + 1, key);
      for (const message of reply.handed ?? []) {
        const later = held.filter((each) => each.message[0] > message[0] && each.message[3]);
        expect(later.map((each) => each.message[3])).not.toContain(keys.get(message[0]));
        held.push({ consumer, message });
      }
      if (step % 5 !== 0) continue;
      await restored.machine.restore(Readable.from([...restored.machine.snapshot()]));
      expect(restored.machine.digest()).toBe(steady.machine.digest());
    }
    expect(restored.machine.outbox).toEqual(steady.machine.outbox);
    expect(steady.machine.state.ends.length).toBeGreaterThan(5);
  },
);
