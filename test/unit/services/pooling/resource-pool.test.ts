// The pool of resources: who gets which, and what happens to broken ones.
import { ResourcePool } from 'coxswain/services';
import { ManualClock } from 'coxswain/testkit';
import { afterEach, expect, test, vi } from 'vitest';
import { createPrng, nextInteger } from '../../../../src/lib/prng.ts';
import { deferred, errorOf } from '../../../support/services/policies.ts';

const pools: ResourcePool<unknown>[] = [];
afterEach(async () => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  await Promise.all(pools.splice(0).map((pool) => pool.close()));
});

/** Connections are numbered from 0. */
async function setUp(options = {}) {
  const clock = new ManualClock();
  const destroyed: number[] = [];
  let created = 0;
  const pool = await ResourcePool.create<number>({
    create: () => created++,
    destroy: (connection) => void destroyed.push(connection),
    clock,
    ...options,
  });
  pools.push(pool);
  return { clock, destroyed, pool };
}

const same = (connection) => connection;
/** Some work, or some time for others. */
async function ticks(count) {
  for (let tick = 0; tick < count; tick++) await Promise.resolve();
}

test('a resource is used again, by one caller at a time, whatever the work does', async () => {
  const { pool } = await setUp();
  expect(await pool.use(same)).toBe(0);
  const fail = () => Promise.reject(new Error('mine'));
  expect((await errorOf(pool.use(fail))).message).toBe('mine');
  const work = deferred();
  const first = pool.use(() => work.promise);
  expect(await pool.use(same)).toBe(1);
  work.resolve('done');
  expect(await first).toBe('done');
  expect(pool.load).toEqual({ used: 0, idle: 2, waiting: 0 });
});

test('a broken resource is replaced before it is used', async () => {
  const broken = new Set([0]);
  const validate = async (connection) => {
    if (connection === 1) throw new Error('no answer');
    return !broken.has(connection);
  };
  const { destroyed, pool } = await setUp({ validate, max: 2 });
  await Promise.all([pool.use(() => ticks(50)), pool.use(() => ticks(50))]);
  expect(await pool.use(same)).toBe(2);
  expect(destroyed.sort()).toEqual([0, 1]);
});

test('when every resource seems broken, a caller still gets a new one', async () => {
  const { pool } = await setUp({ validate: () => false });
  expect([await pool.use(same), await pool.use(same)]).toEqual([0, 1]);
});

test('a check that hangs keeps neither its caller nor the resource', async () => {
  const { destroyed, pool } = await setUp({ validate: () => new Promise(() => 0), max: 1 });
  await pool.use(same);
  const caller = new AbortController();
  const hanging = errorOf(pool.use(same, { signal: caller.signal }));
  await ticks(100);
  caller.abort();
  expect(await hanging).toMatchObject({ code: 'ERR_ABORTED' });
  expect(await pool.use(same)).toBe(1);
  expect(destroyed).toEqual([0]);
});

test('a resource that is too old is not used again', async () => {
  const { clock, destroyed, pool } = await setUp({ maxAgeMs: 1000 });
  await pool.use(same);
  await clock.advance(999);
  expect(await pool.use(same)).toBe(0);
  await clock.advance(1);
  expect(await pool.use(same)).toBe(1);
  expect(destroyed).toEqual([0]);
});

test('the wait for a resource ends with the signal of its caller', async () => {
  const { pool } = await setUp({ max: 1 });
  const work = deferred();
  const first = pool.use(() => work.promise);
  const caller = new AbortController();
  const second = errorOf(pool.use(same, { signal: caller.signal }));
  const third = pool.use(same);
  caller.abort();
  expect(await second).toMatchObject({ code: 'ERR_ABORTED', outcome: 'not-applied' });
  work.resolve('done');
  await first;
  expect(await third).toBe(0);
});

test('callers who give up at any moment leave all resources in the pool', async () => {
  const { pool } = await setUp({ max: 3, validate: async () => true });
  const prng = createPrng(5);
  const calls = Array.from({ length: 100 }, async () => {
    const caller = new AbortController();
    const call = pool.use(() => ticks(nextInteger(prng, 0, 20)), { signal: caller.signal });
    void ticks(nextInteger(prng, 0, 700)).then(() => caller.abort());
    return call.catch(({ code }) => expect(code).toBe('ERR_ABORTED'));
  });
  await Promise.all(calls);
  expect(pool.load).toMatchObject({ used: 0, waiting: 0 });
  expect(await Promise.all([1, 2, 3].map(() => pool.use(same)))).toHaveLength(3);
});

test('a caller hears at once why a resource cannot be created', async () => {
  const create = () => Promise.reject(new Error('wrong password'));
  const { pool } = await setUp({ create });
  expect((await errorOf(pool.use(same))).message).toBe('wrong password');
});

test('a closed pool rejects who waits, lets work finish, and destroys everything', async () => {
  const { destroyed, pool } = await setUp({ max: 1 });
  const work = deferred();
  const begun = deferred<void>();
  const first = pool.use(() => {
    begun.resolve();
    return work.promise;
  });
  await begun.promise;
  const waiting = errorOf(pool.use(same));
  const closing = pool.close();
  expect(await waiting).toMatchObject({ code: 'ERR_CLOSED' });
  expect(await errorOf(pool.use(same))).toMatchObject({ code: 'ERR_CLOSED' });
  expect(destroyed).toEqual([]);
  work.resolve('done');
  expect(await first).toBe('done');
  await closing;
  expect(destroyed).toEqual([0]);
});

test('an idle pool does not keep the process alive', async () => {
  const timers = vi.spyOn(globalThis, 'setInterval');
  const { pool } = await setUp({ min: 1 });
  await pool.use(same);
  expect(timers.mock.results.map(({ value }) => value.hasRef())).toEqual([false]);
});

test('idle resources are destroyed after idleMs, and callers wait for waitMs at most', async () => {
  vi.useFakeTimers();
  const { destroyed, pool } = await setUp({ idleMs: 5000, waitMs: 2000, max: 2, min: 1 });
  const work = deferred();
  const both = [pool.use(() => work.promise), pool.use(() => work.promise)];
  const late = errorOf(pool.use(same));
  await vi.advanceTimersByTimeAsync(2000);
  expect(await late).toMatchObject({ code: 'ERR_TIMEOUT', retryable: true });
  work.resolve('done');
  await Promise.all(both);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(destroyed).toHaveLength(1);
});

test.each([
  [{}, 'ResourcePool.create: create is undefined; accepted: a function'],
  [{ create: same, destroy: same, size: 5 }, "there is no option 'size'"],
  [{ create: same, destroy: same, min: 5, max: 3 }, 'max is 3; accepted: a whole number from 5'],
])('ResourcePool.create(%j) names the wrong option', async (options, message) => {
  expect((await errorOf(ResourcePool.create(options))).message).toContain(message);
});

test.each([
  [120_000, 100_000],
  [1000, 5000],
])('with waitMs %i, a resource that takes %i ms to create is used', async (waitMs, createMs) => {
  const created = deferred<number>();
  const { destroyed, pool } = await setUp({ create: () => created.promise, waitMs });
  vi.useFakeTimers();
  const first = pool.use(same).catch(({ code }) => code);
  await vi.advanceTimersByTimeAsync(createMs);
  created.resolve(7);
  await vi.advanceTimersByTimeAsync(1);
  expect(await first).toBe(waitMs > createMs ? 7 : 'ERR_TIMEOUT');
  expect([pool.load.idle, destroyed]).toEqual([1, []]);
});
