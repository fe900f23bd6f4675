// Runs long work beside a member's calls, a little in each turn of the event loop.
//
// A call takes about ten turns, and waits for the work in each of them, so a step must be short.
// But the turns of a saturated member are long, and one short step in each would hardly advance. So
// the work gets a share of the time that the rest of the turn has taken.
import type { Clock } from '../../../contracts/index.ts';
import { nextTurn } from '../../../host/index.ts';

const SHARE = 0.25;
const LONGEST_MS = 10;
/** A step counts as at least this long, since a simulated clock stands still during a turn. */
const LEAST_STEP_MS = 0.25;
/** A shorter turn gets one step. */
const BUSY_TURN_MS = 6;

/** From the next turn on, calls `step` until that returns a result. */
export async function inBackground<R>(
  clock: Pick<Clock, 'now' | 'soon'>,
  step: () => R | undefined,
): Promise<R> {
  for (;;) {
    const pausedMs = clock.now();
    await nextTurn(clock);
    const startMs = clock.now();
    const turnMs = startMs - pausedMs;
    const budgetMs = turnMs < BUSY_TURN_MS ? 0 : Math.min(SHARE * turnMs, LONGEST_MS);
    for (let spentMs = 0; spentMs <= budgetMs; ) {
      const result = step();
      if (result !== undefined) return result;
      spentMs = Math.max(spentMs + LEAST_STEP_MS, clock.now() - startMs);
    }
  }
}
