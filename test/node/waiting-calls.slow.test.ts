// All public calls that wait treat `timeoutMs` and `signal` alike.
import { getEventListeners } from 'node:events';
import { expect, test } from 'vitest';
import { WAITING_CALLS } from '../support/waiting-calls.ts';

const BAD_TIMEOUTS = [-1, Number.NaN, '5', null, {}];
const BAD_SIGNALS = ['stop', {}, new AbortController()];
/** Node.js warns of a leak at 11 listeners. */
const CALLS = 25;
/** Only one change of the membership can be under way. */
const BUSY = 'ERR_MEMBERS_BUSY';

/** Returns an object that has the error as soon as the call has failed. A throw passes through. */
function observe(call: Promise<unknown>) {
  const seen: { error?: { code: string; retryable?: boolean } } = {};
  call.then(
    () => Object.assign(seen, { error: { code: 'resolved' } }),
    (error) => Object.assign(seen, { error }),
  );
  return seen;
}

test.for(WAITING_CALLS)('$name keeps the rules for calls that wait', async (row) => {
  const { call, clock, close } = await row.open();
  const bad = [
    ...BAD_SIGNALS.map((signal) => ({ signal })),
    ...(row.hasTimeout ? BAD_TIMEOUTS.map((timeoutMs) => ({ timeoutMs })) : []),
  ];
  const refused = bad.map((options) => observe(call(options)));
  await clock.advance(1);
  const codes = refused.map(({ error }) => error?.code);
  expect.soft(codes, 'bad options').toEqual(bad.map(() => 'ERR_INVALID_OPTION'));

  const stop = new AbortController();
  const waits = Array.from({ length: CALLS }, () => observe(call({ signal: stop.signal })));
  await clock.advance(20);
  expect.soft(waits[0]?.error, 'before the abort').toBeUndefined();
  expect.soft(getEventListeners(stop.signal, 'abort').length, 'listeners').toBeLessThan(3);
  stop.abort();
  waits.push(observe(call({ signal: stop.signal })));
  await clock.advance(1);
  const waited = waits.filter(({ error }) => error?.code !== BUSY);
  const ends = new Set(waited.map(({ error }) => `${error?.code}, retryable ${error?.retryable}`));
  expect.soft([...ends], 'aborted').toEqual(['ERR_ABORTED, retryable true']);
  expect.soft(getEventListeners(stop.signal, 'abort'), 'listeners left').toEqual([]);

  if (row.hasTimeout) {
    const [short, long] = [10, 2 ** 31].map((timeoutMs) => observe(call({ timeoutMs })));
    await clock.advance(50);
    expect.soft(short?.error?.code, '10 ms').toMatch(/^ERR_(TIMEOUT|NO_LEADER|MEMBERS_BUSY)$/);
    expect.soft([undefined, 'ERR_INVALID_OPTION'], '2^31 ms').toContain(long?.error?.code);
  }
  await close();
});
