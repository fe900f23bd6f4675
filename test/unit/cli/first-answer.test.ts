// When a command repeats a request to one URL, which may be several members.
import { CoxswainError } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { firstAnswer } from '../../../src/cli/first-answer.ts';

const refusal = (code, message, more = {}) =>
  new CoxswainError(code, message, { outcome: 'not-applied', ...more });
const FOLLOWER = refusal('ERR_NOT_LEADER', 'b follows a', { leader: 'a' });
const UNKNOWN_TOKEN = refusal('ERR_ACCESS_DENIED', 'the token is unknown to this member');
const SILENCE = refusal('ERR_TRANSPORT', 'no answer', { retryable: true });

/** A reply is an error, or the time until the answer. The last reply is repeated. */
async function run(replies, repeatAfterMs?) {
  const clock = new ManualClock();
  const signals = [];
  const send = (_url, signal) =>
    new Promise((resolve, reject) => {
      const at = signals.push(signal) - 1;
      const reply = replies[at] ?? replies.at(-1);
      if (typeof reply === 'number') clock.after(reply, () => resolve(at));
      else clock.after(reply === SILENCE ? 10_000 : 0, () => reject(reply));
    });
  const attempts = { urls: ['one'], clock, timeoutMs: 10_000, repeatAfterMs, send };
  const result = await clock.run(firstAnswer(attempts));
  return { ...result, aborted: signals.map(({ aborted }) => aborted), ms: clock.now() };
}

test('a read outlasts 15 silent attempts, and then aborts only those', async () => {
  const { aborted, answer } = await run([...Array(15).fill(SILENCE), 0], 400);
  expect([answer, aborted]).toEqual([15, [...Array(15).fill(true), false]]);
});

test('a slow read keeps its whole timeout, and a silent one gets no more', async () => {
  expect(await run([9900], 400)).toMatchObject({ answer: 0 });
  const { error, ms } = await run([SILENCE], 400);
  expect(error).toBe(SILENCE);
  expect(ms).toBeLessThan(10_100);
});

test('a write is repeated after a refusal, but not while it is slow', async () => {
  const { aborted, answer } = await run([...Array(29).fill(FOLLOWER), 9000]);
  expect([answer, aborted.length]).toEqual([29, 30]);
  expect(await run([FOLLOWER])).toMatchObject({ error: FOLLOWER });
});

test.each(['ERR_NOT_LEADER', 'ERR_TRANSPORT'])(
  'a write ends at %s with an unknown outcome',
  async (code) => {
    const error = refusal(code, 'lost', { outcome: 'unknown', retryable: true });
    expect((await run([FOLLOWER, error, 0])).error).toBe(error);
  },
);

test('an unknown token is final after thirty attempts, and a missing right after one', async () => {
  expect(await run([...Array(29).fill(UNKNOWN_TOKEN), 0])).toMatchObject({ answer: 29 });
  const { error, ms } = await run([...Array(30).fill(UNKNOWN_TOKEN), 0]);
  expect(error).toBe(UNKNOWN_TOKEN);
  expect(ms).toBeLessThan(1000);
  const denied = refusal('ERR_ACCESS_DENIED', 'this token may only read');
  expect((await run([denied, 0])).error).toBe(denied);
});
