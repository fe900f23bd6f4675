// Circuit breakers: when they open, and above all how they close again.
import { CoxswainError } from 'coxswain';
import { circuitBreaker } from 'coxswain/services';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { deferred, errorOf, failure, results } from '../../../support/services/policies.ts';

const fails = () => Promise.reject(failure());
const works = () => 'ok';

function setUp(options = {}) {
  const clock = new ManualClock();
  const breaker = circuitBreaker({ clock, minCalls: 4, name: 'stock', ...options });
  const states: string[] = [];
  breaker.on('state', ({ to }) => states.push(to));
  const run = (count, work, signal = undefined) =>
    results(Array.from({ length: count }, () => breaker.execute(work, signal)));
  return { breaker, clock, run, states };
}

test('it opens when half of the calls fail, and then says when to return', async () => {
  const { breaker, clock, run } = setUp();
  await run(3, works);
  await run(2, fails);
  expect(breaker.state).toBe('closed');
  await run(1, fails);
  expect(breaker.state).toBe('open');
  await clock.advance(2000);
  expect(await errorOf(breaker.execute(works))).toMatchObject({
    code: 'ERR_REJECTED',
    outcome: 'not-applied',
    retryable: true,
    retryAfterMs: 3000,
    message: "the circuit breaker 'stock' is open: most calls have failed; try again in 3000 ms",
  });
});

test('calls are forgotten after windowMs, successes and failures alike', async () => {
  const { breaker, clock, run } = setUp();
  await run(100, works);
  await run(3, fails);
  await clock.advance(10_000);
  await run(3, fails);
  expect(breaker.state).toBe('closed');
  await run(1, fails);
  expect(breaker.state).toBe('open');
});

test('a half-open breaker lets 3 of 1000 calls through, and refuses others at once', async () => {
  const { breaker, clock, run } = setUp();
  await run(4, fails);
  await clock.advance(5000);
  const probe = deferred();
  const calls = Array.from({ length: 1000 }, () => breaker.execute(() => probe.promise));
  const others = await results(calls.slice(3));
  expect(new Set(others)).toEqual(new Set(['ERR_REJECTED']));
  probe.resolve('ok');
  expect(await results(calls.slice(0, 3))).toEqual(['ok', 'ok', 'ok']);
  expect(breaker.state).toBe('closed');
});

test('six failures at once open it once', async () => {
  const { clock, run, states } = setUp({ probes: 6 });
  const together = deferred();
  const first = run(6, () => together.promise);
  together.reject(failure());
  await first;
  expect(states).toEqual(['open']);
  await clock.advance(5000);
  await run(6, fails);
  expect(states).toEqual(['open', 'halfOpen', 'open']);
  // It doubled once, not six times.
  await clock.advance(10_000);
  expect(await run(1, works)).toEqual(['ok']);
});

test('it stays open for twice as long each time, up to a minute, and begins again', async () => {
  const { breaker, clock, run } = setUp({ probes: 1 });
  await run(4, fails);
  for (const ms of [5000, 10_000, 20_000, 40_000, 60_000, 60_000]) {
    await clock.advance(ms - 1);
    expect(await run(1, works)).toEqual(['ERR_REJECTED']);
    await clock.advance(1);
    await run(1, fails);
  }
  await clock.advance(60_000);
  await run(1, works);
  await run(4, fails);
  await clock.advance(5000);
  await run(1, works);
  expect(breaker.state).toBe('closed');
});

test('a probe whose caller gives up does not leave it half open for ever', async () => {
  const { breaker, clock, run } = setUp({ probes: 1 });
  await run(4, fails);
  await clock.advance(5000);
  const caller = new AbortController();
  const work = ({ signal }) =>
    new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
  const given = errorOf(breaker.execute(work, caller.signal));
  expect(await run(1, works)).toEqual(['ERR_REJECTED']);
  caller.abort();
  await given;
  expect(await run(1, works)).toEqual(['ok']);
  expect(breaker.state).toBe('closed');
});

test('probes that never end are replaced after openMs', async () => {
  const { breaker, clock, run } = setUp();
  await run(4, fails);
  await clock.advance(5000);
  const hanging = deferred();
  const calls = run(3, () => hanging.promise);
  await clock.advance(4999);
  expect(await run(1, works)).toEqual(['ERR_REJECTED']);
  await clock.advance(1);
  expect(await run(3, works)).toEqual(['ok', 'ok', 'ok']);
  expect(breaker.state).toBe('closed');
  hanging.reject(failure());
  await calls;
  expect(breaker.state).toBe('closed');
});

test('late failures of an outage do not end the test that comes after it', async () => {
  const { breaker, clock, run } = setUp();
  const late = deferred();
  const slow = run(1, () => late.promise);
  await run(4, fails);
  await clock.advance(5000);
  await run(1, works);
  late.reject(failure());
  await slow;
  await run(2, works);
  expect(breaker.state).toBe('closed');
});

const timeout = new DOMException('too late', 'TimeoutError');
const answer = new CoxswainError('ERR_CONDITION', 'written since', { outcome: 'not-applied' });
const refusal = new CoxswainError('ERR_REJECTED', 'full', failure());

test.each([
  ['a call that ran out of time', 'open', timeout, timeout],
  ['a deadline of an outer call', 'open', new Error('aborted', { cause: timeout }), failure()],
  ['a call that its caller aborted', 'closed', new Error('closed the page'), failure()],
  ['a healthy refusal, such as a condition that does not hold', 'closed', undefined, answer],
  ['a call that an inner policy refused', 'closed', undefined, refusal],
  ['an error of another package', 'open', undefined, new TypeError('fetch failed')],
])('after %s, it is %s', async (_, state, reason, error) => {
  const { breaker } = setUp();
  for (let call = 0; call < 4; call++) {
    const caller = new AbortController();
    const work = async () => {
      if (reason !== undefined) caller.abort(reason);
      throw error;
    };
    expect(await errorOf(breaker.execute(work, caller.signal))).toBe(error);
  }
  expect(breaker.state).toBe(state);
});

test('a listener that throws disturbs neither the call nor other listeners', async () => {
  const { breaker, run, states } = setUp();
  const warned = new Promise((resolve) => process.once('warning', resolve));
  breaker.removeAllListeners();
  breaker.once('state', () => {
    throw new Error('a mistake of the host');
  });
  breaker.on('state', ({ to }) => states.push(to));
  expect(await run(4, fails)).toEqual(Array(4).fill('ERR_NO_LEADER'));
  expect(states).toEqual(['open']);
  expect(await warned).toMatchObject({ message: expect.stringContaining('a mistake of the host') });
});

test('probes that take longer than openMs close it', async () => {
  const { breaker, clock, run } = setUp();
  await run(4, fails);
  const slow = () => new Promise((resolve) => clock.after(60_000, () => resolve('ok')));
  for (let second = 0; second < 64; second++) {
    await clock.advance(1000);
    void run(1, slow);
  }
  expect(breaker.state).toBe('halfOpen');
  await clock.advance(3000);
  expect(breaker.state).toBe('closed');
});

test('a probe that fails only after openMs opens it again', async () => {
  const { breaker, clock, run } = setUp({ probes: 1 });
  await run(4, fails);
  await clock.advance(5000);
  const slow = deferred();
  const first = run(1, () => slow.promise);
  await clock.advance(5000);
  void run(1, () => deferred().promise);
  slow.reject(failure());
  await first;
  expect(breaker.state).toBe('open');
});

test('three calls that are an hour apart close it', async () => {
  const { clock, run, states } = setUp();
  await run(4, fails);
  for (let call = 0; call < 3; call++) {
    await clock.advance(3_600_000);
    await run(1, works);
  }
  expect(states).toEqual(['open', 'halfOpen', 'closed']);
});

test('without a call, it becomes half open after openMs, and says so', async () => {
  const { breaker, clock, run, states } = setUp();
  await run(4, fails);
  await clock.advance(4999);
  expect(breaker.state).toBe('open');
  await clock.advance(1);
  expect(states).toEqual(['open', 'halfOpen']);
  expect(clock.pendingTimers).toBe(0);
});

test('its state follows time even if its timer is late', async () => {
  let nowMs = 0;
  const { breaker, run } = setUp({ clock: { now: () => nowMs, after: () => () => undefined } });
  await run(4, fails);
  nowMs = 5000;
  expect(breaker.state).toBe('halfOpen');
});
