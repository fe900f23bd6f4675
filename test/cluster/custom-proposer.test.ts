import { CoxswainError } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { pause } from '../../src/host/index.ts';
import { CustomProposer } from '../../src/machines/hosting/calls/custom-proposer.ts';

function awaitActivation(afterMs: number, readMs: number, options?: { timeoutMs: number }) {
  const clock = new ManualClock();
  const activeMs = clock.now() + afterMs;
  const read = async () => {
    await pause(clock, readMs, undefined);
    return clock.now() >= activeMs ? [['bank', 1]] : [];
  };
  return clock.run(new CustomProposer('bank', { read } as never, clock).awaitMachine(options));
}

test.each([1, 30])('a call waits two seconds for its machine, with reads of %i ms', async (ms) => {
  await expect(awaitActivation(1990, ms)).resolves.toBeUndefined();
});

test.each([
  [2100, undefined],
  [500, { timeoutMs: 400 }],
])('a call does not wait %i ms for its machine, with the options %j', async (afterMs, options) => {
  await expect(awaitActivation(afterMs, 1, options)).rejects.toMatchObject({
    code: 'ERR_VERSION_UNSUPPORTED',
    outcome: 'not-applied',
  });
});

test('a query that waits for a repair ends when its proposer closes', async () => {
  const [clock, closing] = [new ManualClock(), new AbortController()];
  const read = async ({ type }) => {
    if (type === 'machine-versions') return [['bank', 1]];
    throw new CoxswainError('ERR_DIVERGED', 'is being repaired', { retryable: true });
  };
  const proposer = new CustomProposer('bank', { read, closeSignal: closing.signal }, clock);
  const answer = proposer.read(['total', 0, undefined]);
  await clock.advance(70);
  closing.abort(new Error('closed'));
  await expect(answer).rejects.toThrow('closed');
});
