// Retries: which failures are repeated, how often, and how a caller ends the wait.
import { RetryBudget, retry } from 'coxswain/services';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { errorOf, failure } from '../../../support/services/policies.ts';

/** Counts its calls, and fails the first ones with these errors. */
function failing(...errors) {
  const work = async () => {
    const error = errors[work.calls++];
    if (error !== undefined) throw error;
    return 'done';
  };
  work.calls = 0;
  return work;
}

function setUp(options = {}) {
  const clock = new ManualClock();
  const budget = new RetryBudget({ clock });
  return { clock, budget, policy: retry({ clock, budget, random: () => 1, ...options }) };
}

test('a call that fails twice is made three times, after 50 and 100 ms at most', async () => {
  const { clock, policy } = setUp();
  const work = failing(failure(), failure());
  const result = policy.execute(work);
  await clock.advance(49);
  expect(work.calls).toBe(1);
  await clock.advance(1);
  expect(work.calls).toBe(2);
  await clock.advance(99);
  expect(work.calls).toBe(2);
  await clock.advance(1);
  expect(await result).toBe('done');
});

test('after the last attempt, a call rejects with the last error', async () => {
  const { clock, policy } = setUp();
  const last = failure();
  const error = errorOf(policy.execute(failing(failure(), failure(), last)));
  await clock.advance(1000);
  expect(await error).toBe(last);
});

test.each([
  ['that may have been applied', failure({ outcome: 'unknown' })],
  ['that no repetition can help', failure({ retryable: false })],
  ['of another package', new TypeError('fetch failed')],
  ['that is undefined', undefined],
  ['whose retryAfterMs is longer than maxMs', failure({ retryAfterMs: 2001 })],
])('an error %s is not retried', async (_, thrown) => {
  const { clock, policy } = setUp();
  let calls = 0;
  const work = () => {
    calls += 1;
    return Promise.reject(thrown);
  };
  expect(await errorOf(policy.execute(work))).toBe(thrown);
  expect([calls, clock.pendingTimers]).toEqual([1, 0]);
});

test('an attempt waits for the retryAfterMs of the error', async () => {
  const { clock, policy } = setUp();
  const work = failing(failure({ retryAfterMs: 1500 }));
  const result = policy.execute(work);
  await clock.advance(1500);
  expect(work.calls).toBe(1);
  await clock.advance(50);
  expect(await result).toBe('done');
});

test('if an earlier attempt may have been applied, that is the error of the call', async () => {
  const { clock, policy } = setUp({ retryIf: () => true });
  const unclear = failure({ outcome: 'unknown' });
  const error = errorOf(policy.execute(failing(unclear, failure(), failure())));
  await clock.advance(1000);
  expect(await error).toBe(unclear);
});

test('the wait for an attempt ends with the signal, and leaves nothing behind', async () => {
  const { clock, policy } = setUp({ baseMs: 2000 });
  const caller = new AbortController();
  const first = failure();
  const error = errorOf(policy.execute(failing(first), caller.signal));
  await clock.advance(100);
  caller.abort();
  expect(await error).toMatchObject({
    code: 'ERR_ABORTED',
    outcome: 'not-applied',
    cause: first,
    message: expect.stringContaining('after one failure: no leader'),
  });
  expect(clock.pendingTimers).toBe(0);
});

test('with an aborted signal, the work does not begin', async () => {
  const { policy } = setUp();
  const work = failing();
  const error = await errorOf(policy.execute(work, AbortSignal.abort()));
  expect(error).toMatchObject({ code: 'ERR_ABORTED', outcome: 'not-applied' });
  expect(work.calls).toBe(0);
});

test('during an outage, three layers of three attempts make few more calls than one', async () => {
  const { budget, clock, policy } = setUp();
  const layers = [policy, retry({ clock, budget }), retry({ clock, budget })];
  const down = () => {
    down.calls += 1;
    return Promise.reject(failure());
  };
  down.calls = 0;
  const [outer, middle, inner] = layers;
  const call = () => outer.execute(() => middle.execute(() => inner.execute(down)));
  const all = Promise.allSettled(Array.from({ length: 300 }, call));
  await clock.advance(20_000);
  await all;
  // Without a budget there would be 8100.
  expect(down.calls).toBeGreaterThan(300);
  expect(down.calls).toBeLessThan(450);
});

test('a process with few calls may retry once a second', async () => {
  const { clock } = setUp();
  const budget = new RetryBudget({ clock });
  while (budget.spend());
  await clock.advance(999);
  expect(budget.spend()).toBe(false);
  await clock.advance(1);
  expect([budget.spend(), budget.spend()]).toEqual([true, false]);
});

test.each([
  [{ attempt: 3 }, "there is no option 'attempt'"],
  [{ attempts: 0 }, 'attempts is 0; accepted: a whole number from 1 to 100'],
  [{ baseMs: '50' }, 'baseMs is "50"'],
  [{ budget: 0.1 }, 'budget is 0.1; accepted: an object with the methods count, spend'],
])('retry(%j) names the wrong option', (options, message) => {
  expect(() => retry(options)).toThrow(message);
});

class HttpError extends Error {
  readonly status = 503;
}

test.each([
  ['an error of this package', failure()],
  ['an error of another class', new HttpError('busy')],
  ['a frozen error', Object.freeze(new HttpError('busy'))],
  ['a DOMException', new DOMException('busy', 'NetworkError')],
])('%s says once that the budget has ended its call, and keeps its class', async (_, thrown) => {
  const budget = { count: () => undefined, spend: () => false };
  const { policy } = setUp({ budget, retryIf: () => true });
  const message = `${thrown.message} (not retried: the retry budget is used up; see RetryBudget)`;
  for (let call = 0; call < 2; call++) {
    const error = await errorOf(policy.execute(failing(thrown)));
    expect(error).toBeInstanceOf(thrown.constructor);
    expect([error.message, error.code]).toEqual([message, Reflect.get(thrown, 'code')]);
    expect(error.stack).toContain(message);
  }
});
