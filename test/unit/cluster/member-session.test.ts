import { ManualClock } from 'coxswain/testkit';
import { expect, test, vi } from 'vitest';
import { MemberSession } from '../../../src/cluster/member/member-session.ts';
import { withheld } from '../../../src/machines/defined/index.ts';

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
