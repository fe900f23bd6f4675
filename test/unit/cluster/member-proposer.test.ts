import { CoxswainError } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { expect, test, vi } from 'vitest';
import { MemberProposer } from '../../../src/cluster/member/member-proposer.ts';

test.each([
  ['ERR_NOT_LEADER', 'not-applied', 3, 'applied'],
  ['ERR_NOT_LEADER', 'not-applied', 1000, 'ERR_NOT_LEADER'],
  ['ERR_LEADERSHIP_LOST', 'not-applied', 1, 'applied'],
  ['ERR_LEADERSHIP_LOST', 'unknown', 1, 'ERR_LEADERSHIP_LOST'],
  ['ERR_QUEUE_FULL', 'not-applied', 1, 'ERR_QUEUE_FULL'],
] as const)('a write that gets %s (%s) %i times ends as %s', async (code, outcome, times, end) => {
  const clock = new ManualClock();
  const propose = vi.fn(async () => {
    if (propose.mock.calls.length > times) return 'applied';
    throw new CoxswainError(code, 'refused', { outcome, retryable: true });
  });
  const proposer = new MemberProposer(clock, () => '');
  proposer.opened({ propose } as never);
  proposer.prepared();
  const ended = proposer.propose({} as never, { timeoutMs: 100 }).catch((error) => error.code);
  await clock.advance(100);
  expect(await ended).toBe(end);
});
