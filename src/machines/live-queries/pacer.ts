// Runs a task when it is asked to, once for all requests so far, and limits its rate by a token
// bucket. The first runs after a quiet time are not delayed, and steady requests cannot keep the
// process busy.
import type { Cancel, Clock } from '../../contracts/index.ts';

/** The size of the bucket. */
const BURST_MS = 50;

export class Pacer {
  readonly #clock: Clock;
  readonly #task: () => void;
  /** The next run does not begin before this time. */
  #dueMs = Number.NEGATIVE_INFINITY;
  #cancel: Cancel | undefined;

  constructor(clock: Clock, task: () => void) {
    this.#clock = clock;
    this.#task = task;
  }

  /** The task runs in a later turn of the event loop. */
  request(): void {
    if (this.#cancel !== undefined) return;
    let isCancelled = false;
    const run = () => {
      if (isCancelled) return;
      this.#cancel = undefined;
      this.#task();
    };
    const waitMs = Math.ceil(this.#dueMs - this.#clock.now());
    const cancelTimer = waitMs > 0 ? this.#clock.after(waitMs, run) : undefined;
    if (cancelTimer === undefined) this.#clock.soon(run);
    this.#cancel = () => {
      isCancelled = true;
      cancelTimer?.();
    };
  }

  /** Takes this much time from the bucket. */
  charge(ms: number): void {
    this.#dueMs = Math.max(this.#dueMs, this.#clock.now() - BURST_MS) + ms;
  }

  /** Requests a run that begins after this pause, and not earlier. */
  retryAfter(ms: number): void {
    this.cancel();
    this.#dueMs = this.#clock.now() + ms;
    this.request();
  }

  cancel(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }
}
