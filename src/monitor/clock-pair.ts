// A reading of both the monotonic clock and the wall clock.
import type { Clock } from '../contracts/index.ts';

export interface ClockPair {
  /** By the monotonic clock. */
  readonly nowMs: number;
  /** Since 1970. */
  readonly wallMs: number;
}

export function momentOf(clock: Pick<Clock, 'now' | 'wallMs'>): ClockPair {
  return { nowMs: clock.now(), wallMs: clock.wallMs() };
}
