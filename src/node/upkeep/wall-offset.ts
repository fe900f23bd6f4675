// By how much this leader's wall clock is ahead of log time, and whether that can be ignored.
import type { Clock } from '../../contracts/index.ts';
import type { RaftState } from '../../raft/index.ts';
import { logTimeAt } from '../../raft/index.ts';

/** How wrong the time of day in the log may be, in ms. */
export const TOLERANCE_MS = 100;

export class WallOffset {
  readonly #state: RaftState;
  readonly #clock: Pick<Clock, 'now' | 'wallMs'>;

  constructor(state: RaftState, clock: Pick<Clock, 'now' | 'wallMs'>) {
    this.#state = state;
    this.#clock = clock;
  }

  /** In ms; 0 where the wall clock is not set. */
  get aheadMs(): number {
    const wallMs = Math.floor(this.#clock.wallMs());
    if (wallMs <= 0) return 0;
    return wallMs - Math.floor(logTimeAt(this.#state, this.#clock.now()));
  }

  /** The same by the core's last reading of the clocks, which costs no new one. */
  get lastAheadMs(): number {
    const state = this.#state;
    if (state.clocks === undefined) return 0;
    return state.clocks.wallMs + (state.now - state.clocks.nowMs) - logTimeAt(state, state.now);
  }

  /** The time of day at which the monotonic clock showed 0. It moves when the wall clock is set. */
  get originMs(): number {
    const { clocks } = this.#state;
    return clocks === undefined ? 0 : clocks.wallMs - clocks.nowMs;
  }

  /** True when the log is wrong that says `loggedMs`. */
  differsFrom(loggedMs: number): boolean {
    return Math.abs(this.aheadMs - loggedMs) > TOLERANCE_MS;
  }
}
