// The cache: one load for all, and no old value after a change.
import { KvClient, KvMachine } from 'coxswain/kv';
import { ManagedCache } from 'coxswain/services';
import { ManualClock } from 'coxswain/testkit';
import { expect, test, vi } from 'vitest';
import { missingPeer } from '../../../../src/lib/missing-peer.ts';
import { TestMachine } from '../../../support/kv/machine.ts';
import { proposerOf } from '../../../support/kv/proposer.ts';
import { deferred, errorOf } from '../../../support/services/policies.ts';

/** A cache whose loads end when the test says so. */
async function setUp(options = {}) {
  const clock = new ManualClock();
  const loads: (ReturnType<typeof deferred> & { key: string; signal: AbortSignal })[] = [];
  const load = (key, signal) => {
    const one = { key, signal, ...deferred() };
    loads.push(one);
    return one.promise;
  };
  return { cache: await ManagedCache.create({ load, clock, ...options }), clock, loads };
}

test('a value is loaded once for all callers, and then comes from the cache', async () => {
  const { cache, clock, loads } = await setUp();
  const asked = Promise.all([cache.get('a'), cache.get('a'), cache.get('a')]);
  await clock.settle();
  expect(loads.map(({ key }) => key)).toEqual(['a']);
  loads[0]?.resolve('A');
  expect(await asked).toEqual(['A', 'A', 'A']);
  expect(await cache.get('a')).toBe('A');
  const counts = { hits: 1, misses: 3, hitRate: 0.25, entries: 1, bytes: undefined };
  expect(cache.stats()).toEqual(counts);
});

test('the first caller can give up, and the others get the value', async () => {
  const { cache, clock, loads } = await setUp();
  const caller = new AbortController();
  const first = errorOf(cache.get('a', { signal: caller.signal }));
  const second = cache.get('a');
  await clock.settle();
  caller.abort();
  expect(await first).toMatchObject({ code: 'ERR_ABORTED' });
  expect(loads[0]?.signal.aborted).toBe(false);
  loads[0]?.resolve('A');
  expect(await second).toBe('A');
  expect(loads[0]?.signal.aborted).toBe(false);
});

test('a load is aborted when all callers cancel, and does not spoil the next one', async () => {
  const { cache, clock, loads } = await setUp();
  const caller = new AbortController();
  const given = errorOf(cache.get('a', { signal: caller.signal }));
  await clock.settle();
  caller.abort();
  await given;
  expect(loads[0]?.signal.aborted).toBe(true);
  const next = cache.get('a');
  await clock.settle();
  loads[0]?.reject(new Error('aborted'));
  loads[1]?.resolve('A');
  expect(await next).toBe('A');
});

test('a key that changes while it is loaded is loaded again for all who wait', async () => {
  const { cache, clock, loads } = await setUp();
  const asked = Promise.all([cache.get('a'), cache.get('a')]);
  await clock.settle();
  cache.delete('a');
  const later = cache.get('a');
  await clock.settle();
  loads[1]?.resolve('new');
  loads[0]?.resolve('old');
  expect(await asked).toEqual(['new', 'new']);
  expect([await later, await cache.get('a'), loads.length]).toEqual(['new', 'new', 2]);
});

test('a key that changes with every load is returned in the end, but not cached', async () => {
  const clock = new ManualClock();
  let loads = 0;
  const cache = await ManagedCache.create({
    clock,
    load: async (key) => {
      loads += 1;
      cache.delete(key);
      return loads;
    },
  });
  expect(await cache.get('a')).toBe(3);
  expect(cache.stats().entries).toBe(0);
});

test('a failed load is not remembered, and neither is a missing key', async () => {
  const answers = [new Error('down'), undefined, 'A'];
  const load = async () => {
    const answer = answers.shift();
    if (answer instanceof Error) throw answer;
    return answer;
  };
  const { cache } = await setUp({ load });
  expect((await errorOf(cache.get('a'))).message).toBe('down');
  expect([await cache.get('a'), await cache.get('a'), await cache.get('a')]).toEqual([
    undefined,
    'A',
    'A',
  ]);
});

test('values expire after ttlMs, also those from the first moment of a clock', async () => {
  const load = async () => clock.now();
  const { cache, clock } = await setUp({ load: () => load(), ttlMs: 1000 });
  expect(await cache.get('a')).toBe(0);
  await clock.advance(1000);
  expect(await cache.get('a')).toBe(0);
  await clock.advance(1);
  expect(await cache.get('a')).toBe(1001);
});

test('the cache has limits for values and for bytes', async () => {
  const load = async (key) => key.repeat(10);
  const { cache } = await setUp({ load, max: 3 });
  for (const key of 'abcde') await cache.get(key);
  expect(cache.stats().entries).toBe(3);
  const sized = (await setUp({ load, maxBytes: 25 })).cache;
  for (const key of 'abcde') expect(await sized.get(key)).toHaveLength(10);
  expect(sized.stats()).toMatchObject({ entries: 2, bytes: 20 });
  expect(await sized.get('too long')).toHaveLength(80);
  expect(sized.stats()).toMatchObject({ entries: 2, bytes: 20 });
});

test('warming up never replaces a cached value', async () => {
  const { cache } = await setUp({ load: async () => 'new' });
  await cache.get('a');
  cache.warm([
    ['a', 'old'],
    ['b', 'warm'],
  ]);
  expect([await cache.get('a'), await cache.get('b')]).toEqual(['new', 'warm']);
});

test('a cache that follows a namespace has no old value after a change', async () => {
  const machine = await KvMachine.create();
  const proposer = proposerOf(new TestMachine(machine));
  const kv = new KvClient<string>({ proposer, machine, namespace: 'flags' });
  const { cache, clock } = await setUp({ load: async (key) => (await kv.get(key))?.content });
  await kv.set('a', 'one');
  cache.warm([['a', 'older than the watch']]);
  const end = new AbortController();
  const following = cache.follow(kv.watch({ prefix: '' }, { signal: end.signal }));
  expect(await cache.get('a')).toBe('one');
  await kv.set('a', 'two');
  await clock.settle();
  expect(await cache.get('a')).toBe('two');
  end.abort();
  await following.catch(() => undefined);
});

test('a watch that fails may have missed changes, so the cache is emptied', async () => {
  const { cache, clock } = await setUp({ load: async () => 'A' });
  const missed = deferred();
  async function* changes() {
    yield { versions: [] };
    await missed.promise;
  }
  const error = errorOf(cache.follow(changes()));
  await cache.get('a');
  await clock.settle();
  expect(cache.stats().entries).toBe(1);
  missed.reject(new Error('compacted'));
  expect((await error).message).toBe('compacted');
  expect(cache.stats().entries).toBe(0);
});

test('without its package, a call fails, and says what to install', async () => {
  const missing = Object.assign(new Error('not found'), { code: 'ERR_MODULE_NOT_FOUND' });
  const call = Promise.reject(missing).catch(missingPeer('ManagedCache.create', 'lru-cache', 11));
  expect(await errorOf(call)).toMatchObject({
    code: 'ERR_INVALID_OPTION',
    message: 'ManagedCache.create needs the package lru-cache: npm install lru-cache@11',
  });
  const broken = new SyntaxError('broken');
  const other = Promise.reject(broken).catch(missingPeer('ManagedCache.create', 'lru-cache', 11));
  expect(await errorOf(other)).toBe(broken);
});

test.each([
  [{}, 'ManagedCache.create: load is undefined; accepted: a function'],
  [{ load: () => 1, ttl: 5 }, "there is no option 'ttl'"],
  [{ load: () => 1, max: 0 }, 'max is 0'],
])('ManagedCache.create(%j) names the wrong option', async (options, message) => {
  expect((await errorOf(ManagedCache.create(options))).message).toContain(message);
});

const circular: { self?: unknown } = {};
circular.self = circular;

test.each([
  ['a size with a fraction', 'text', () => 2.5, 3],
  ['a bigint', { id: 12n }, undefined, '[{"id":"12"}]'.length],
  ['a value that contains itself', circular, undefined, '[{"self":null}]'.length],
  ['an ArrayBuffer', new ArrayBuffer(70), undefined, 70],
  ['a value of infinite size', 'text', () => Infinity, 0],
])('with maxBytes, get returns %s', async (_, value, sizeOf, bytes) => {
  const cache = await ManagedCache.create({ load: async () => value, maxBytes: 100, sizeOf });
  expect(await cache.get('a')).toBe(value);
  expect(cache.stats().bytes).toBe(bytes);
});

test('a value for which sizeOf gives no number is returned, not kept, and warned of', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const options = { load: async () => 'A', maxBytes: 100, sizeOf: () => Number.NaN };
  const cache = await ManagedCache.create(options);
  expect([await cache.get('a'), await cache.get('a'), cache.stats().entries]).toEqual([
    'A',
    'A',
    0,
  ]);
  expect(warn.mock.calls).toEqual([[expect.stringContaining('sizeOf'), expect.anything()]]);
  warn.mockRestore();
});

test('purge removes the values that have expired, and keeps the order of the others', async () => {
  const { cache, clock } = await setUp({ ttlMs: 1000 });
  cache.warm([['old', 1]]);
  await clock.advance(600);
  cache.warm(Object.entries({ a: 1, b: 2, c: 3 }));
  await cache.get('old');
  await cache.get('a');
  await clock.advance(600);
  expect(cache.recentKeys(2)).toEqual(['a', 'old']);
  expect([cache.purge(), cache.purge(), clock.pendingTimers]).toEqual([1, 0, 0]);
  expect(cache.recentKeys(10)).toEqual(['a', 'c', 'b']);
});

test('preload loads a few missing keys at a time, and reports those that fail', async () => {
  const { cache, clock, loads } = await setUp({ max: 4 });
  cache.warm([['a', 'cached']]);
  const done = cache.preload(['a', 'b', 'b', 'c', 'd', 'too many'], { concurrency: 2 });
  await clock.settle();
  expect(loads.map(({ key }) => key)).toEqual(['b', 'c']);
  loads[0]?.reject('down');
  cache.delete('c');
  loads[1]?.resolve('stale');
  await clock.settle();
  for (const { key, resolve } of loads.slice(2)) resolve(key.toUpperCase());
  expect(await done).toEqual({ loaded: 2, failed: new Map([['b', 'down']]) });
  expect(cache.stats()).toMatchObject({ hits: 0, misses: 0, entries: 3 });
  expect(await Promise.all(['a', 'c', 'd'].map((key) => cache.get(key)))).toEqual([
    'cached',
    'C',
    'D',
  ]);
});

test('preload stops when it is aborted, and refuses a string for its list', async () => {
  const { cache, clock, loads } = await setUp();
  const caller = new AbortController();
  const done = errorOf(cache.preload(['a', 'b'], { concurrency: 1, signal: caller.signal }));
  await clock.settle();
  caller.abort();
  expect(await done).toMatchObject({ code: 'ERR_ABORTED' });
  expect(loads.map(({ signal }) => signal.aborted)).toEqual([true]);
  await expect(cache.preload('abc')).rejects.toThrow(/a list of keys/);
});

test('preload keeps the order of recentKeys, so the first keys are evicted last', async () => {
  const cache = await ManagedCache.create({ load: async (key) => key, max: 3 });
  for (const key of ['a', 'x', 'y']) await cache.get(key);
  await cache.preload(['b', 'a', 'c'], { concurrency: 1 });
  expect(cache.recentKeys(3)).toEqual(['b', 'a', 'c']);
  expect((await cache.preload(['c', 'd', 'e'])).loaded).toBe(2);
  expect(cache.recentKeys(3)).toEqual(['c', 'd', 'e']);
});

test('preload stops at maxBytes, instead of evicting its first keys', async () => {
  const cache = await ManagedCache.create({ load: async () => '0123456789', maxBytes: 205 });
  const keys = Array.from({ length: 100 }, (_, at) => `k${at}`);
  expect((await cache.preload(keys)).loaded).toBe(20);
  expect(cache.recentKeys(100)).toEqual(keys.slice(0, 20));
});
