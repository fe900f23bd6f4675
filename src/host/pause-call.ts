// A call that pauses between two attempts has no request that a closing proposer could reject.
// So the pause itself ends with the proposer, and the call does not outlive `close()`.
import type { Clock } from '../contracts/index.ts';
import { pause } from './deadline.ts';
import { whenAborted } from './when-aborted.ts';

/** Aborts when the proposer closes, with the error for its calls. Not every proposer has one. */
export function closeSignalOf(proposer: object): AbortSignal | undefined {
  const { closeSignal } = proposer as { readonly closeSignal?: unknown };
  return closeSignal instanceof AbortSignal ? closeSignal : undefined;
}

/** Like `pause`, but rejects as soon as the proposer closes. */
export async function pauseCall(
  proposer: object,
  clock: Pick<Clock, 'after'>,
  ms: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const closing = closeSignalOf(proposer);
  const ended = new AbortController();
  const leaves = [signal, closing].map((each) => whenAborted(each, () => ended.abort()));
  await pause(clock, ms, ended.signal);
  for (const leave of leaves) leave();
  closing?.throwIfAborted();
}
