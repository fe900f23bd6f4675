// Finds how long a request may wait for changes before a proxy or a firewall ends it as idle.
//
// One failed request does not tell an idle limit from an outage. So the next request does not wait.
// If that one is answered, the line is up, and later requests wait for less than the failed one had
// lasted. The cause may also have been a restart, so longer waits are tried again now and then.

/** No site holds a request for longer. */
export const MAX_LONG_POLL_MS = 25_000;

/** A request that fails sooner was not ended for being idle. */
const MIN_IDLE_LIMIT_MS = 400;
const MIN_WAIT_MS = 250;
/** The time until a longer wait is tried. It doubles whenever that fails. */
const FIRST_RETRY_MS = 5 * 60_000;
const MAX_RETRY_MS = 6 * 3_600_000;
/** The time between two steps while longer waits succeed. */
const STEP_MS = 60_000;

export class LongPoll {
  readonly #probeMs: number;
  #limitMs = MAX_LONG_POLL_MS;
  /** The limit that applies if the next request is answered. */
  #suspectedMs: number | undefined;
  #isLineUp = false;
  #isGrowing = false;
  #retryMs = FIRST_RETRY_MS;
  #growAtMs = 0;

  /** `probeMs`: the wait of the first request, and of the first one after a failure. */
  constructor(probeMs: number) {
    this.#probeMs = probeMs;
  }

  /** How long the next request waits. */
  limit(wantedMs: number): number {
    if (this.#suspectedMs !== undefined) return 0;
    return Math.min(wantedMs, this.#isLineUp ? this.#limitMs : this.#probeMs);
  }

  succeeded(nowMs: number): void {
    this.#isLineUp = true;
    if (this.#suspectedMs !== undefined) {
      this.#limitMs = Math.max(MIN_WAIT_MS, Math.floor(this.#suspectedMs));
      this.#suspectedMs = undefined;
      this.#retryMs = this.#isGrowing ? Math.min(MAX_RETRY_MS, 2 * this.#retryMs) : FIRST_RETRY_MS;
      this.#isGrowing = false;
      this.#growAtMs = nowMs + this.#retryMs;
    } else if (nowMs >= this.#growAtMs) {
      this.#isGrowing = this.#limitMs < MAX_LONG_POLL_MS;
      this.#limitMs = Math.min(MAX_LONG_POLL_MS, 2 * this.#limitMs);
      this.#growAtMs = nowMs + STEP_MS;
    }
  }

  /** The line has ended a request after `tookMs`. True if an idle limit may be the cause. */
  wasCut(waitMs: number, tookMs: number): boolean {
    if (waitMs === 0 || tookMs < MIN_IDLE_LIMIT_MS) return false;
    this.#suspectedMs = (Math.min(waitMs, tookMs) * 2) / 3;
    return true;
  }

  /** `hasTimedOut`: there was no answer at all, as when a firewall forgets an idle connection. */
  failed(waitMs: number, hasTimedOut: boolean): void {
    this.#isLineUp = false;
    this.#suspectedMs = hasTimedOut && waitMs > this.#probeMs ? waitMs / 2 : undefined;
  }
}
