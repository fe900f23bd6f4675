// Finds the longest long polling time that the idle timeout of a proxy or firewall allows.
//
// One failed request cannot distinguish an idle timeout from an outage, so the next request does
// not wait. If it succeeds, the network is up, and later long polls are shorter than the failed one
// lasted. The cause may also have been a restart, so longer polls are retried periodically.

/** No site holds a request for longer than this. */
export const MAX_LONG_POLL_MS = 25_000;

/** A request that fails sooner than this did not hit an idle timeout. */
const MIN_IDLE_LIMIT_MS = 400;
const MIN_WAIT_MS = 250;
/** The delay before a longer poll is tried. It doubles each time that poll fails. */
const FIRST_RETRY_MS = 5 * 60_000;
const MAX_RETRY_MS = 6 * 3_600_000;
/** The time between two increases while longer polls succeed. */
const STEP_MS = 60_000;

export class LongPoll {
  readonly #probeMs: number;
  #limitMs = MAX_LONG_POLL_MS;
  /** The limit to adopt if the next request succeeds. */
  #suspectedMs: number | undefined;
  #isNetworkUp = false;
  #isGrowing = false;
  #retryMs = FIRST_RETRY_MS;
  #growAtMs = 0;

  /** `probeMs` is the long polling time of the first request, and of the first after a failure. */
  constructor(probeMs: number) {
    this.#probeMs = probeMs;
  }

  /** Returns the long polling time for the next request. */
  limit(wantedMs: number): number {
    if (this.#suspectedMs !== undefined) return 0;
    return Math.min(wantedMs, this.#isNetworkUp ? this.#limitMs : this.#probeMs);
  }

  succeeded(nowMs: number): void {
    this.#isNetworkUp = true;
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

  /** Records a request that broke off after `tookMs`. True if an idle timeout may be the cause. */
  wasInterrupted(waitMs: number, tookMs: number): boolean {
    if (waitMs === 0 || tookMs < MIN_IDLE_LIMIT_MS) return false;
    this.#suspectedMs = (Math.min(waitMs, tookMs) * 2) / 3;
    return true;
  }

  /** `hasTimedOut` means no response at all, as when a firewall drops an idle connection. */
  failed(waitMs: number, hasTimedOut: boolean): void {
    this.#isNetworkUp = false;
    this.#suspectedMs = hasTimedOut && waitMs > this.#probeMs ? waitMs / 2 : undefined;
  }
}
