import { json } from 'node:stream/consumers';
import { applyByKey, createMemoryCluster } from 'coxswain';
import { ManualClock, stateMachineSuite } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { createPrng, nextFloat } from '../../../src/lib/prng.ts';

const entriesOf = (commands) => commands.map((command, index) => ({ command, context: { index } }));
const keysOf = ({ keys }) => keys;

/** Each command ends when the test says so. */
function held(keysOfAll, options = {}) {
  const running = new Map();
  const apply = (_, { index }) =>
    new Promise((resolve, reject) => running.set(index, { resolve, reject }));
  const entries = entriesOf(keysOfAll.map((keys) => ({ keys })));
  const done = applyByKey(entries, { keysOf, ...options }, apply).catch((error) => error);
  const end = async (index, error?) => {
    running.get(index)[error ? 'reject' : 'resolve'](error ?? index);
    running.delete(index);
    await new ManualClock().settle();
    return [...running.keys()];
  };
  return { done, end, running };
}

test('a slow key holds up only its own commands, and results are in log order', async () => {
  const { done, end, running } = held(['a', 'a', 'a', 'b', 'c'], { concurrency: 2 });
  expect([...running.keys()]).toEqual([0, 3]);
  expect(await end(3)).toEqual([0, 4]);
  expect(await end(4)).toEqual([0]);
  for (const index of [0, 1, 2]) await end(index);
  expect(await done).toEqual([0, 1, 2, 3, 4]);
});

test('a command without keys runs alone, also between commands with an empty list', async () => {
  const { end, running } = held([[], 'a', ['b', undefined], [], null]);
  expect([...running.keys()]).toEqual([0, 1]);
  expect(await end(1)).toEqual([0]);
  expect(await end(0)).toEqual([2]);
  expect(await end(2)).toEqual([3]);
  expect(await end(3)).toEqual([4]);
});

test('a number is the same key as its digits, and a string is one key', () => {
  expect([...held([1, '1', 1n, 'ab', 'ba']).running.keys()]).toEqual([0, 3, 4]);
});

test('after a throw nothing starts, and the earliest error comes once all have ended', async () => {
  const { done, end } = held(['a', 'b', 'c', 'b', 'd'], { concurrency: 3 });
  let isOver = false;
  void done.then(() => {
    isOver = true;
  });
  expect(await end(2, new Error('late'))).toEqual([0, 1]);
  expect(await end(0, new Error('early'))).toEqual([1]);
  expect(isOver).toBe(false);
  expect(await end(1)).toEqual([]);
  expect((await done).message).toBe('early');
});

test('a synchronous throw stops the batch, and long chains do not overflow the stack', async () => {
  const entries = entriesOf(Array(20_000).fill({ keys: ['a', 'a'] }));
  const apply = (_, { index }) => index;
  expect((await applyByKey(entries, { keysOf }, apply)).at(-1)).toBe(19_999);
  let calls = 0;
  const broken = () => {
    throw new Error(`call ${++calls}`);
  };
  await expect(applyByKey(entries, { keysOf: () => [] }, broken)).rejects.toThrow('call 1');
  expect([calls, await applyByKey([], { keysOf }, apply)]).toEqual([1, []]);
});

test.each([
  [{ keysOf: () => [{ id: 1 }] }, /a key from keysOf is an object/],
  [{ keysOf: async () => 'a' }, /a key from keysOf is a promise/],
  [{ keyOf: () => 'a' }, /no option 'keyOf'/],
  [{ keysOf, concurrency: 0 }, /concurrency is 0/],
])(
  'applyByKey refuses wrong keys and options before it applies anything: %#',
  async (options, message) => {
    const applied: unknown[] = [];
    const call = applyByKey(entriesOf([{}]), options, (command) => applied.push(command));
    await expect(call).rejects.toThrow(message);
    expect(applied).toEqual([]);
  },
);

/** Reads its keys, yields a number of times, and writes them: any overlap changes the result. */
function bank(isConcurrent) {
  let state = {};
  const apply = async ({ add, keys, yields }) => {
    const touched = keys ?? Object.keys(state);
    const sum = touched.reduce((total, key) => total + (state[key] ?? 0), add);
    for (let at = 0; at < yields; at++) await undefined;
    for (const key of touched) state[key] = (sum * 3) % 1009;
    return sum;
  };
  return {
    apply,
    ...(isConcurrent && { applyBatch: (entries) => applyByKey(entries, { keysOf }, apply) }),
    snapshot: () => Buffer.from(JSON.stringify(Object.entries(state).sort())),
    restore: async (chunks) => {
      state = Object.fromEntries(await json(chunks));
    },
  };
}

function commandsOf(seed, length) {
  const prng = createPrng(seed);
  const below = (limit) => Math.floor(nextFloat(prng) * limit);
  return Array.from({ length }, (_, add) => ({
    add,
    yields: below(20),
    keys: below(20) === 0 ? null : Array.from({ length: below(4) }, () => `k${below(12)}`),
  }));
}

test('random commands on overlapping keys give a cluster the results of serial apply', async () => {
  const commands = commandsOf(1, 600);
  const serial = bank(false);
  const expected: number[] = [];
  for (const command of commands) expected.push(await serial.apply(command));
  await using cluster = await createMemoryCluster({ size: 1, stateMachine: () => bank(true) });
  const leader = await cluster.leader();
  const proposed = await Promise.all(commands.map((command) => leader.propose(command)));
  expect(proposed.map(({ result }) => result)).toEqual(expected);
});

test('a machine on applyByKey passes the suite for state machines', async () => {
  const cases = stateMachineSuite(() => bank(true), { commands: commandsOf(2, 12) });
  expect(cases.length).toBeGreaterThan(0);
  for (const { run } of cases) await run();
});
