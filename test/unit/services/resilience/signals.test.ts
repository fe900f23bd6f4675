// What every policy, cache and pool does with the signal of its caller.
import { getEventListeners } from 'node:events';
import {
  circuitBreaker,
  concurrencyLimit,
  fallback,
  ManagedCache,
  ResourcePool,
  rateLimit,
  retry,
  wrap,
} from 'coxswain/services';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { errorOf, failure } from '../../../support/services/policies.ts';

const never = () => new Promise<never>(() => undefined);

test.each([
  ['retry', retry()],
  ['circuitBreaker', circuitBreaker()],
  ['concurrencyLimit', concurrencyLimit({ max: 1 })],
  ['rateLimit', rateLimit({ perSecond: 1 })],
  ['fallback', fallback(() => 'older')],
  ['wrap', wrap()],
])('%s rejects options that are passed in place of the signal', async (name, policy) => {
  const call = policy.execute(() => 'ok', { signal: new AbortController().signal } as never);
  expect(await errorOf(call)).toMatchObject({
    code: 'ERR_INVALID_OPTION',
    message: `${name}: signal is an object; accepted: an AbortSignal`,
  });
});

const WAITS = {
  async retry(clock) {
    const policy = retry({ clock, budget: { count: () => undefined, spend: () => true } });
    return (signal) => policy.execute(() => Promise.reject(failure()), signal);
  },
  async rateLimit(clock) {
    const policy = rateLimit({ clock, perSecond: 1, queue: 100 });
    void policy.execute(never);
    return (signal) => policy.execute(never, signal);
  },
  async concurrencyLimit() {
    const policy = concurrencyLimit({ max: 1, queue: 100 });
    void policy.execute(never);
    return (signal) => policy.execute(never, signal);
  },
  async ManagedCache() {
    const cache = await ManagedCache.create({ load: never });
    return (signal) => cache.get('a', { signal });
  },
  async ResourcePool() {
    const pool = await ResourcePool.create({ create: () => 1, destroy: () => undefined, max: 1 });
    void pool.use(never);
    return (signal) => pool.use(never, { signal });
  },
};

test.each(Object.entries(WAITS))('waits of %s share one listener of a signal', async (_, open) => {
  const [clock, caller] = [new ManualClock(), new AbortController()];
  const call = await open(clock);
  const errors = Array.from({ length: 20 }, () => errorOf(call(caller.signal)));
  await clock.settle();
  expect(getEventListeners(caller.signal, 'abort')).toHaveLength(1);
  caller.abort();
  for (const error of await Promise.all(errors)) {
    expect(error).toMatchObject({ code: 'ERR_ABORTED', retryable: true });
  }
  expect(clock.pendingTimers).toBe(0);
});
