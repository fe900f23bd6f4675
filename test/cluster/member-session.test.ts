import { CoxswainError } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { expect, test, vi } from 'vitest';
import { MemberSession } from '../../src/cluster/member/member-session.ts';
import { withheld } from '../../src/machines/index.ts';

const WITHHELD = withheld('this member differs');

test.each([
  ['the next leader gives it', 2, 'the result'],
  ['no leader gives it in time', 1000, WITHHELD],
])('a withheld result is asked for again, as the same call: %s', async (_, times, expected) => {
  const clock = new ManualClock();
  const propose = vi.fn(async () => ({
    result: propose.mock.calls.length > times ? 'the result' : WITHHELD,
  }));
  const relay = { open: async () => 7, encode: () => undefined, proposeEncoded: propose };
  const node = { relay, status: () => ({ leader: 'a' }) };
  const call = new MemberSession(node, clock, 1000).propose({}, undefined);
  await clock.advance(2000);
  expect((await call).result).toBe(expected);
  const names = propose.mock.calls.map(([{ session, sequence }]) => `${session}/${sequence}`);
  expect(names.length).toBeGreaterThan(2);
  expect(new Set(names).size).toBe(1);
});

test('a call whose session could not be opened does not claim that it may be applied', async () => {
  const details = { outcome: 'unknown' } as const;
  const closed = new CoxswainError('ERR_CLOSED', 'closed; it may have been applied', details);
  const relay = { open: () => Promise.reject(closed), encode: () => undefined };
  const session = new MemberSession({ relay, status: () => ({}) }, new ManualClock(), 1000);
  await expect(session.propose({}, undefined)).rejects.toMatchObject({
    code: 'ERR_CLOSED',
    outcome: 'not-applied',
    message: expect.stringMatching(/^the call was not sent/),
  });
});

test('a withheld result is not asked for again after the node has closed', async () => {
  const clock = new ManualClock();
  const proposeEncoded = async () => ({ result: WITHHELD });
  const relay = { open: async () => 7, encode: () => undefined, proposeEncoded };
  const session = new MemberSession({ relay, status: () => ({ leader: 'a' }) }, clock, 1000);
  const call = session.propose({}, undefined);
  await clock.advance(100);
  session.nodeClosed();
  expect((await call).result).toBe(WITHHELD);
});
