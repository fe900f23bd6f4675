// A state is logged in pieces, over a link that may lose, reorder or delay them.
import { CoxswainError } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { sendState } from '../../src/machines/hosting/supervision/send-state.ts';
import { howMany } from '../support/how-many.ts';

const STATE = Array.from({ length: 100 }, (_, n) => n);
const LOST = new CoxswainError('ERR_TIMEOUT', 'no answer', { retryable: true });

/** `fates` says what happens to the first proposals. */
async function send(fates: readonly string[], latencyMs = 1) {
  const clock = new ManualClock();
  const received = [];
  const rounds = new Set();
  let [proposals, index] = [0, 0];
  const propose = async ({ bytes, part }) => {
    const fate = fates[proposals++];
    rounds.add(clock.now());
    await new Promise<void>((resolve) => clock.after(fate === 'late' ? 5 : latencyMs, resolve));
    if (fate === 'refused') throw new Error('refused');
    if (fate !== 'lost' && part === received.length) received.push(...bytes);
    if (fate === 'lost' || fate === 'unanswered') throw LOST;
    return { index: ++index };
  };
  const { signal } = new AbortController();
  const deps = { chunkBytes: 1, clock, node: { propose } as never, signal };
  const sent = sendState(
    deps,
    [Uint8Array.from(STATE)],
    (piece) => piece as never,
    () => true,
  );
  await Promise.all([sent, clock.advance(60_000)]);
  return { proposals, received, rounds: rounds.size };
}

test('a fast link takes several pieces at once, and a slow link one', async () => {
  expect(await send([])).toEqual({ proposals: 100, received: STATE, rounds: 16 });
  expect(await send([], 400)).toEqual({ proposals: 100, received: STATE, rounds: 100 });
});

test('the members get the whole state, whichever pieces are lost or overtaken', async () => {
  const fate = fc.constantFrom('logged', 'logged', 'logged', 'late', 'lost', 'unanswered');
  const arrives = fc.property(fc.array(fate, { minLength: 40 }), async (fates) => {
    expect((await send(fates)).received).toEqual(STATE);
  });
  await fc.assert(arrives, { numRuns: howMany(10, 500) });
});

test('an error that no retry can end stops the sending', async () => {
  await expect(send(['logged', 'logged', 'refused'])).rejects.toThrow('refused');
});
