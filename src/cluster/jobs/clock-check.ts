// Keeps a process whose wall clock was set ahead from running a job early. Its checkpoint would
// stop the job in all other processes until that time.
//
// The monotonic clock shows that the wall clock has jumped, but not whether it is now right, as it
// is after a correction or a sleep. So after a jump, the process asks the cluster for the time of
// day.
import type { Backend } from '../backend.ts';

/** The default of `maxClockOffsetMs`. */
const TOLERANCE_MS = 60_000;

export class ClockCheck {
  readonly #backend: Pick<Backend, 'clock' | 'logger'>;
  readonly #job: string;
  /** The wall clock minus the monotonic clock, when the wall clock was last trusted. */
  #trustedMs: number;
  #hasWarned = false;

  constructor(job: string, backend: Pick<Backend, 'clock' | 'logger'>) {
    this.#job = job;
    this.#backend = backend;
    this.#trustedMs = backend.clock.wallMs() - backend.clock.now();
  }

  /** `ask` resolves with the leader's time of day. It is called only after a jump. */
  async isAhead(ask: () => Promise<number>): Promise<boolean> {
    const { clock, logger } = this.#backend;
    const wallMs = clock.wallMs();
    const offsetMs = wallMs - clock.now();
    if (offsetMs - this.#trustedMs <= TOLERANCE_MS) return false;
    const aheadMs = wallMs - (await ask());
    const isAhead = aheadMs > TOLERANCE_MS;
    if (isAhead && !this.#hasWarned) {
      const message =
        "this process leaves a job to others, since its clock is ahead of the leader's";
      logger.warn({ job: this.#job, aheadMs }, message);
    }
    if (!isAhead) this.#trustedMs = offsetMs;
    this.#hasWarned = isAhead;
    return isAhead;
  }
}
