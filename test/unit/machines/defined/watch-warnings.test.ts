// A live query warns of an outage that lasts, and not of several short interruptions.
import { CoxswainError } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { expect, test, vi } from 'vitest';
import { MachineWatches } from '../../../../src/machines/calls/watches.ts';
import { replyOf } from '../../../../src/machines/envelopes/envelopes.ts';
import { answerOf } from '../../../../src/machines/live-queries/answer.ts';

test.each([
  ['without a leader', 'ERR_NO_LEADER', false, 1, 6000],
  ['with a result in between', 'ERR_NO_LEADER', true, 0, 6000],
  ['by members that close', 'ERR_CLOSED', false, 0, 6000],
  ['by a member that stays closed', 'ERR_CLOSED', false, 1, 1000],
])('the warnings for interruptions %s', async (_, code, isAnswered, warnings, gapMs) => {
  const clock = new ManualClock();
  const [warn, wait] = [vi.fn(), vi.fn(() => () => undefined)];
  const queryFeed = { clock, logger: { warn }, open: () => wait };
  const watches = new MachineWatches({ queryFeed, read: async () => replyOf({ version: 1 }) });
  void watches.watch({ name: 'count', since: 1 }).next();
  await clock.advance(10);
  const [, waiter] = wait.mock.lastCall;
  waiter.delayed(new CoxswainError(code, 'first'));
  if (isAnswered) waiter.answered(answerOf(replyOf(1)));
  for (let ms = 0; ms < 6000; ms += gapMs) {
    await clock.advance(gapMs);
    waiter.delayed(new CoxswainError(code, 'again'));
  }
  expect(warn).toHaveBeenCalledTimes(warnings);
});
