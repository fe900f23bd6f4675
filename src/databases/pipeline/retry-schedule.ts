// Decides when rejected rows are tried again. A row often waits for another one, such as its
// parent, so a change is a reason to try again. But there may be very many rejected rows, and
// trying them must not take most of the stream's time.

/** How often rejected rows are tried while nothing changes. */
const INTERVAL_MS = 30_000;
/** A retry that takes at most this long is repeated whenever it may help. */
const CHEAP_MS = 250;
/** A slower retry is followed by a pause of this many times its duration. */
const REST_FACTOR = 10;
/**
 * With at most this many rejected rows, `caughtUp` ends that pause. Their retry was slow only
 * because a server was, which must not decide whether a valid row has arrived.
 */
const FEW_ROWS = 1000;

export class RetrySchedule {
  #dueAt = Number.NEGATIVE_INFINITY;
  #restUntil = Number.NEGATIVE_INFINITY;
  #hasChanges = false;

  /** Rows were written, which may be what a rejected row waits for. */
  recordChanges(): void {
    this.#hasChanges = true;
  }

  /**
   * A transaction may have been divided, so its other rows are probably what the first ones need.
   */
  hasten(): void {
    this.#dueAt = Number.NEGATIVE_INFINITY;
  }

  isDue(nowMs: number, rejected: number, isAwaited: boolean): boolean {
    if (rejected === 0) return false;
    const isAffordable = rejected <= FEW_ROWS || nowMs >= this.#restUntil;
    return nowMs >= this.#dueAt || (isAwaited && this.#hasChanges && isAffordable);
  }

  /** New rows were rejected. */
  recordRejections(): void {
    this.#dueAt = Math.min(this.#dueAt, this.#restUntil);
  }

  finish(startedMs: number, nowMs: number): void {
    const tookMs = nowMs - startedMs;
    this.#restUntil = nowMs + (tookMs <= CHEAP_MS ? 0 : tookMs * REST_FACTOR);
    this.#dueAt = Math.max(nowMs + INTERVAL_MS, this.#restUntil);
    this.#hasChanges = false;
  }
}
