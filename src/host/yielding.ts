// Lets the event loop turn during long work that never waits by itself, so that heartbeats go on.
// This work is the process's own. The work of callers draws on a `TurnBudget` instead.
import type { Clock } from '../contracts/index.ts';
import { groupBySize } from '../lib/group-by-size.ts';
import { nextTurn } from './deadline.ts';

/** Reading this much from memory takes about a millisecond. */
const TURN_BYTES = 1024 * 1024;
const SHARE = 0.25;
const MAX_SHARE_MS = 10;
/** A step counts as at least this long, since a simulated clock stands still during a turn. */
const MIN_STEP_MS = 0.25;
/** A shorter turn gets one step. */
const BUSY_TURN_MS = 6;

/** Passes the pieces on, and waits for the next turn after each MiB. */
export async function* paced(
  pieces: AsyncIterable<Uint8Array>,
  clock: Pick<Clock, 'soon'>,
): AsyncGenerator<Uint8Array, void, undefined> {
  let left = TURN_BYTES;
  for await (const piece of pieces) {
    yield piece;
    left -= piece.length;
    if (left > 0) continue;
    left = TURN_BYTES;
    await nextTurn(clock);
  }
}

/** Passes the items on, and awaits `pause` between them. */
export async function* withPauses<T>(
  items: Iterable<T>,
  pause: () => Promise<void>,
): AsyncGenerator<T, void, undefined> {
  let count = 0;
  for (const item of items) {
    if (count++ > 0) await pause();
    yield item;
  }
}

/** Yields one slice of the items in each turn. */
export function inSlices<T>(
  items: readonly T[],
  clock: Pick<Clock, 'soon'>,
  size = 1000,
): AsyncIterable<readonly T[]> {
  const slices = items.length === 0 ? [] : groupBySize(items, () => 1, size);
  return withPauses(slices, () => nextTurn(clock));
}

/**
 * From the next turn on, calls `step` until that returns a result.
 *
 * A call of a member takes about ten turns, and waits for the work in each of them, so a step must
 * be short. But the turns of a saturated member are long, and one short step in each would hardly
 * advance. So the work gets a share of the time that the rest of the turn has taken.
 */
export async function inBackground<R>(
  clock: Pick<Clock, 'now' | 'soon'>,
  step: () => R | undefined,
): Promise<R> {
  for (;;) {
    const pausedMs = clock.now();
    await nextTurn(clock);
    const startMs = clock.now();
    const turnMs = startMs - pausedMs;
    const budgetMs = turnMs < BUSY_TURN_MS ? 0 : Math.min(SHARE * turnMs, MAX_SHARE_MS);
    for (let spentMs = 0; spentMs <= budgetMs;) {
      const result = step();
      if (result !== undefined) return result;
      spentMs = Math.max(spentMs + MIN_STEP_MS, clock.now() - startMs);
    }
  }
}
