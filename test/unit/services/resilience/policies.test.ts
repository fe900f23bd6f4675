// Several policies as one, and answers in place of failed work.
import { CoxswainError } from 'coxswain';
import {
  circuitBreaker,
  concurrencyLimit,
  fallback,
  RetryBudget,
  rateLimit,
  retry,
  wrap,
} from 'coxswain/services';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { errorOf, failure } from '../../../support/services/policies.ts';

/** Notes when its work begins and ends. */
function noting(name: string, notes: string[]) {
  return {
    async execute(work, signal) {
      notes.push(`${name} in`);
      const result = await work({ signal: signal ?? new AbortController().signal });
      notes.push(`${name} out`);
      return result;
    },
  };
}

test('the first of several policies is the outermost', async () => {
  const notes: string[] = [];
  const policy = wrap(noting('a', notes), noting('b', notes));
  expect(await policy.execute(() => notes.push('work'))).toBe(3);
  expect(notes).toEqual(['a in', 'b in', 'work', 'b out', 'a out']);
});

test('the work gets the signal of its caller through all policies', async () => {
  const clock = new ManualClock();
  const policy = wrap(
    rateLimit({ perSecond: 10, clock }),
    retry({ clock, budget: new RetryBudget({ clock }) }),
    circuitBreaker({ clock }),
    concurrencyLimit({ max: 1, clock }),
    fallback(() => 0),
  );
  const { signal } = new AbortController();
  expect(await policy.execute((context) => context.signal === signal, signal)).toBe(true);
  expect(await policy.execute((context) => context.signal.aborted)).toBe(false);
  expect(await wrap().execute((context) => context.signal === signal, signal)).toBe(true);
  expect(() => wrap(retry(), {})).toThrow('wrap: policy is an object; accepted');
});

test('a retry waits without a slot, and does not call an open circuit again', async () => {
  const clock = new ManualClock();
  const limit = concurrencyLimit({ max: 1, clock });
  const breaker = circuitBreaker({ minCalls: 2, clock });
  const repeat = retry({ attempts: 9, clock, budget: new RetryBudget({ clock }), random: () => 1 });
  const policy = wrap(repeat, breaker, limit);
  let calls = 0;
  const work = () => {
    calls += 1;
    throw failure();
  };
  const error = errorOf(policy.execute(work));
  await clock.advance(1);
  expect(limit.load.active).toBe(0);
  await clock.advance(5000);
  expect(await error).toMatchObject({ code: 'ERR_REJECTED', retryAfterMs: 4900 });
  expect(calls).toBe(2);
});

test('a fallback receives the error, and the call settles like the fallback', async () => {
  const thrown = failure();
  const fail = () => Promise.reject(thrown);
  expect(await fallback((error) => ({ error })).execute(fail)).toEqual({ error: thrown });
  const second = new Error('nothing stored');
  expect(await errorOf(fallback(() => Promise.reject(second)).execute(fail))).toBe(second);
});

test('no fallback hides a write that may have been applied', async () => {
  const unclear = new CoxswainError('ERR_TIMEOUT', 'late', { outcome: 'unknown', retryable: true });
  const policy = wrap(
    fallback(() => 'not written'),
    retry(),
  );
  expect(await errorOf(policy.execute(() => Promise.reject(unclear)))).toBe(unclear);
});

test('a fallback runs after a timeout, but not after a cancellation', async () => {
  const policy = fallback(() => 'stored');
  const late = new AbortController();
  const failing = (caller, reason) => async () => {
    caller.abort(reason);
    throw failure();
  };
  const timeout = new DOMException('late', 'TimeoutError');
  expect(await policy.execute(failing(late, timeout), late.signal)).toBe('stored');
  const gone = new AbortController();
  const error = await errorOf(policy.execute(failing(gone, undefined), gone.signal));
  expect(error.code).toBe('ERR_NO_LEADER');
});
