// Limits of calls a second, and of calls in flight.
import { concurrencyLimit, rateLimit } from 'coxswain/services';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { createPrng, nextFloat } from '../../../../src/lib/prng.ts';
import { type AdaptiveState, adapt } from '../../../../src/services/resilience/adaptive-limit.ts';
import { deferred, errorOf, failure, results } from '../../../support/services/policies.ts';

const works = () => 'ok';
const run = (policy, count) =>
  results(Array.from({ length: count }, () => policy.execute(works))).then(
    (all) => all.filter((each) => each === 'ok').length,
  );

test('a rate limit of 3 a second with a burst of 5 allows 5 calls at once, then 3', async () => {
  const clock = new ManualClock();
  const limit = rateLimit({ perSecond: 3, burst: 5, clock });
  expect(await run(limit, 9)).toBe(5);
  await clock.advance(1000);
  expect(await run(limit, 9)).toBe(3);
  await clock.advance(60_000);
  expect(await run(limit, 9)).toBe(5);
});

test('whoever waits for retryAfterMs gets through, for any rate', async () => {
  const clock = new ManualClock();
  await clock.advance(1e9);
  for (const perSecond of [0.3, 3, 7, 999]) {
    const limit = rateLimit({ perSecond, burst: 2, clock, name: 'mails' });
    expect(await run(limit, 2)).toBe(2);
    for (let round = 0; round < 5; round++) {
      const error = await errorOf(limit.execute(works));
      expect(error).toMatchObject({ code: 'ERR_REJECTED', outcome: 'not-applied' });
      expect(error.message).toContain("the rate limit 'mails' is reached; try again in");
      await clock.advance(error.retryAfterMs);
      expect(await limit.execute(works)).toBe('ok');
    }
  }
});

test('each key has a rate limit of its own, which is forgotten when it has no effect', async () => {
  const clock = new ManualClock();
  const limit = rateLimit({ perSecond: 1, burst: 4, clock });
  for (let user = 0; user < 200; user++) expect(await run(limit.for(`u${user}`), 1)).toBe(1);
  expect(await run(limit.for('u7'), 20)).toBe(3);
  expect(limit.size).toBe(200);
  for (let second = 0; second < 12; second++) {
    await clock.advance(1000);
    expect(await run(limit.for('u7'), 5)).toBe(1);
  }
  expect(limit.size).toBeLessThan(3);
});

test('a flood of keys neither grows without end nor resets the keys in use', async () => {
  const clock = new ManualClock();
  const limit = rateLimit({ perSecond: 1, burst: 10, maxKeys: 100, clock });
  const busy = limit.for('busy');
  expect(await run(busy, 20)).toBe(10);
  for (let key = 0; key < 300; key++) {
    await limit.for(`flood-${key}`).execute(works);
    if (key % 100 === 0) await clock.advance(1000);
    if (key % 40 === 0) await run(busy, 1);
    expect(limit.size).toBeLessThanOrEqual(100);
  }
});

test('at most `max` calls are in flight, the next ones wait, others are refused', async () => {
  const limit = concurrencyLimit({ max: 2, queue: 2, name: 'disk' });
  const calls = ['a', 'b', 'c', 'd', 'e'].map((name) => ({ name, ...deferred() }));
  const begun: string[] = [];
  const ends = calls.map(({ name, promise }) =>
    limit.execute(() => {
      begun.push(name);
      return promise;
    }),
  );
  expect(await errorOf(ends[4])).toMatchObject({
    code: 'ERR_REJECTED',
    outcome: 'not-applied',
    retryable: true,
    message: "the concurrency limit 'disk' is reached: 2 calls are in flight",
  });
  expect(limit.load).toEqual({ active: 2, waiting: 2 });
  calls[1].reject(failure());
  await errorOf(ends[1]);
  expect(begun).toEqual(['a', 'b', 'c']);
  for (const { resolve } of calls) resolve('ok');
  expect(await Promise.all([ends[0], ends[2], ends[3]])).toEqual(['ok', 'ok', 'ok']);
  expect(limit.load).toEqual({ active: 0, waiting: 0 });
});

test('a call that waits for a slot leaves at once when its caller gives up', async () => {
  const limit = concurrencyLimit({ max: 1, queue: 2 });
  const first = deferred();
  const begun: string[] = [];
  const running = limit.execute(() => first.promise);
  const caller = new AbortController();
  const waiting = limit.execute(() => begun.push('late'), caller.signal);
  const next = limit.execute(() => begun.push('next'));
  caller.abort();
  expect(await errorOf(waiting)).toMatchObject({ code: 'ERR_ABORTED', outcome: 'not-applied' });
  expect(limit.load).toEqual({ active: 1, waiting: 1 });
  first.resolve('ok');
  await Promise.all([running, next]);
  expect(begun).toEqual(['next']);
});

test('a caller that gives up just as it gets a slot passes the slot on', async () => {
  const limit = concurrencyLimit({ max: 1, queue: 2 });
  const caller = new AbortController();
  const first = limit.execute(() => Promise.resolve());
  let begun = 0;
  const second = limit.execute(() => ++begun, caller.signal);
  const third = limit.execute(() => 'third');
  await first.then(() => caller.abort());
  const [ended] = await Promise.allSettled([second]);
  expect(ended.status === 'fulfilled').toBe(begun === 1);
  expect(await third).toBe('third');
  expect(limit.load).toEqual({ active: 0, waiting: 0 });
});

test('whenever callers give up, no slot is lost and none is given twice', async () => {
  const limit = concurrencyLimit({ max: 3, queue: 1000 });
  const prng = createPrng(3);
  const ticks = async (most: number) => {
    for (let left = nextFloat(prng) * most; left > 0; left--) await Promise.resolve();
  };
  let [active, most] = [0, 0];
  const calls = Array.from({ length: 300 }, async () => {
    const caller = new AbortController();
    void ticks(800).then(() => caller.abort());
    const work = async () => {
      most = Math.max(most, ++active);
      await ticks(10);
      active -= 1;
    };
    await limit.execute(work, caller.signal).catch(({ code }) => expect(code).toBe('ERR_ABORTED'));
  });
  await Promise.all(calls);
  expect([most, limit.load]).toEqual([3, { active: 0, waiting: 0 }]);
});

test('callers who leave the line do not change the order of the others', async () => {
  const limit = concurrencyLimit({ max: 1, queue: 200 });
  const first = deferred();
  const running = limit.execute(() => first.promise);
  const begun: number[] = [];
  const callers = Array.from({ length: 200 }, () => new AbortController());
  const calls = callers.map(({ signal }, at) => limit.execute(() => begun.push(at), signal));
  const all = Promise.allSettled(calls);
  const stays = (at) => at % 20 === 13;
  for (const [at, caller] of callers.entries()) if (!stays(at)) caller.abort();
  expect(limit.load).toEqual({ active: 1, waiting: 10 });
  first.resolve('ok');
  await Promise.all([running, all]);
  expect(begun).toEqual([...callers.keys()].filter(stays));
});

const UNKNOWN: AdaptiveState = { limit: 2, usualMs: undefined, age: 0 };

/** The limit after minutes with a service that handles 20 calls at once, and queues others. */
function limitFor(callers: number, state: AdaptiveState = UNKNOWN) {
  const prng = createPrng(callers);
  let next = state;
  for (let sample = 0; sample < 2500; sample++) {
    const inFlight = Math.min(callers, Math.floor(next.limit));
    const meanMs = 20 * Math.max(1, inFlight / 20) * (0.9 + 0.2 * nextFloat(prng));
    next = adapt(next, { inFlight, meanMs }, { min: 2, max: 500 });
  }
  return next;
}

test('an adaptive limit finds what a service can take, and keeps it in a long overload', () => {
  const found = limitFor(1000);
  expect(found.limit).toBeGreaterThan(20);
  expect(found.limit).toBeLessThan(45);
  expect(limitFor(1000, found).limit).toBeLessThan(45);
});

test('an adaptive limit rises only while at least half of it is used', () => {
  const { limit } = limitFor(5);
  expect(limit).toBeGreaterThan(5);
  expect(limit).toBeLessThan(12);
});

test('an adaptive limit comes back after a service has become slower for good', () => {
  const before = limitFor(1000);
  const after = limitFor(1000, { ...before, usualMs: 4 });
  expect(after.limit).toBeGreaterThan(20);
});

test('quick failures do not raise an adaptive limit, quick successes do', async () => {
  const clock = new ManualClock();
  const limit = concurrencyLimit({ adaptive: true, min: 2, max: 50, clock });
  const call = (work) => limit.execute(work).catch(() => undefined);
  const rounds = async (work) => {
    for (let round = 0; round < 10; round++) {
      await Promise.all([call(work), call(work)]);
      await clock.advance(20);
    }
  };
  await rounds(() => Promise.reject(failure()));
  expect(limit.limit).toBe(2);
  await rounds(works);
  expect(limit.limit).toBeGreaterThan(2);
});

test.each([
  [() => rateLimit({}), 'rateLimit: perSecond is undefined; accepted: a number above 0'],
  [() => rateLimit({ perSecond: Number.NaN }), 'perSecond is NaN'],
  [() => rateLimit({ perSecond: 1 }).for(7), 'rateLimit.for: key is 7; accepted: a string'],
  [() => concurrencyLimit({ max: 0 }), 'concurrencyLimit: max is 0'],
  [() => concurrencyLimit({ max: 5, min: 9, adaptive: true }), 'a whole number from 9'],
  [() => concurrencyLimit({ max: 5, maxQueue: 9 }), "there is no option 'maxQueue'"],
])('a limit with a wrong option is refused, case %#', (create, message) => {
  expect(create).toThrow(message);
});

/** Notes at which time each call of a rate limit is made. */
function queued(options) {
  const clock = new ManualClock();
  const limit = rateLimit({ clock, ...options });
  const made: string[] = [];
  const call = (key, name = key, signal = undefined) =>
    limit.for(key).execute(() => made.push(`${name}@${clock.now()}`), signal);
  return { call, clock, made };
}

test('with a queue, calls above the rate wait in order, and each key has its own', async () => {
  const { call, clock, made } = queued({ perSecond: 10, burst: 2, queue: 2 });
  for (const name of ['a1', 'a2', 'a3', 'a4']) void call('a', name);
  expect(await errorOf(call('a'))).toMatchObject({ code: 'ERR_REJECTED', retryAfterMs: 100 });
  for (const name of ['b1', 'b2', 'b3']) void call('b', name);
  await clock.advance(150);
  void call('a', 'a5');
  await clock.advance(1000);
  expect(made.join(' ')).toBe('a1@0 a2@0 b1@0 b2@0 a3@100 b3@100 a4@200 a5@300');
  expect(clock.pendingTimers).toBe(0);
});

test('a caller that leaves the queue of a rate limit uses up no turn', async () => {
  const { call, clock, made } = queued({ perSecond: 1, queue: 2 });
  const caller = new AbortController();
  await call('a', 'first');
  const left = errorOf(call('a', 'left', caller.signal));
  caller.abort();
  expect(await left).toMatchObject({ code: 'ERR_ABORTED', outcome: 'not-applied' });
  expect(clock.pendingTimers).toBe(0);
  void call('a', 'next');
  await clock.advance(5000);
  expect(made).toEqual(['first@0', 'next@1000']);
});

test('a flood of keys does not speed up the calls that wait for a rate limit', async () => {
  const { call, clock, made } = queued({ perSecond: 1, queue: 5, maxKeys: 2 });
  for (let at = 0; at < 3; at++) void call('a');
  for (let key = 0; key < 10; key++) await call(`flood-${key}`);
  await clock.advance(2500);
  void call('a');
  await clock.advance(5000);
  expect(made.filter((each) => each.startsWith('a')).join(' ')).toBe('a@0 a@1000 a@2000 a@3000');
});
