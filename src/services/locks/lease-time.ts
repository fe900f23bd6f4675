// Computes how long a lease is guaranteed to last, by its holder's clocks.
//
// The cluster counts from when it applied the renewal, which the holder cannot know. So the holder
// counts from when it sent the renewal, which was earlier, and stops a little early, in case its
// clock is slower than the leader's.
//
// A monotonic clock stops while the machine sleeps, and a wall clock can be set back. So the clock
// that has advanced further counts.
import type { Clock } from '../../contracts/index.ts';

/** A reading of both clocks, in ms. */
export interface LeaseInstant {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/**
 * How much slower the holder's clock may be than the leader's: the default of
 * `lease.maxClockDrift`, plus the fraction by which log time may outrun the leader's clock.
 */
const MAX_DRIFT = 0.2 + 0.01;

export function readClocks(clock: Clock): LeaseInstant {
  return { monotonicMs: clock.now(), wallMs: clock.wallMs() };
}

/**
 * Returns how long after `now` a lease renewed at `sent` is guaranteed to last. The result is 0 or
 * less once the lease may have expired.
 */
export function guaranteedMs(ttlMs: number, sent: LeaseInstant, now: LeaseInstant): number {
  const passedMs = Math.max(now.monotonicMs - sent.monotonicMs, now.wallMs - sent.wallMs);
  return ttlMs * (1 - MAX_DRIFT) - passedMs;
}
