// Decides how many messages a machine hands out while it is past its quota.
//
// The problem: the result of a handler cannot be refused, and `done` may store it. But a full
// machine must also drain, and only a walk over the state shows which of the two is happening.
//
// The rule: each name has a window of results between two walks, which doubles while the state does
// not grow. If the state reaches a new peak, the names that had results are slowed to single
// probes, with exponential backoff. Probes take turns, so a harmless name is soon cleared. Results
// go on during a walk, which does not see them. Only a walk that has seen them all clears a name,
// so a probe keeps its turn until such a walk.
//
// Timers go on too, and may be what fills the outbox. Walks without any result show what a timer
// adds on average, and that much growth is not blamed on a name.

interface NameThrottle {
  /** The number of results since the last walk that has seen all of them. */
  ended: number;
  /** The machine's count of commands at the latest result. */
  endedAt: number;
  window: number;
  /** How many walks in a row have found a new peak after its results. */
  strikes: number;
  nextProbeMs: number;
}

/** The machine's counts of commands when a walk began, and when it ended. */
type WalkSpan = readonly [began: number, ended: number];

const FIRST_WINDOW = 16;
const MAX_WINDOW = 1024;
const LONGEST_DELAY_MS = 3_600_000;
const BETWEEN_PROBES_MS = 1000;
/** Up to this share of the quota, growth may be a step on the way to an empty outbox. */
const TOLERATED_SHARE = 1.05;

export class HandOutThrottle {
  /** True if the last walk has found the state beyond what is tolerated. */
  isOverfull = false;
  readonly #names = new Map<string, NameThrottle>();
  #bytes = 0;
  /** The largest size since the state has reached its quota. */
  #peakBytes: number | undefined;
  #probedMs = Number.NEGATIVE_INFINITY;
  /** The number of timers that have fired since the last walk. */
  #fired = 0;
  /** Sums over the walks without results, since the state has reached its quota. */
  #ofTimers = { bytes: 0, fired: 0 };

  get isFull(): boolean {
    return this.#peakBytes !== undefined;
  }

  /** The `done` or `failed` of a message with this name has run. */
  ended(name: string, commands: number): void {
    const known = this.#names.getOrInsertComputed(name, firstThrottle);
    known.ended++;
    known.endedAt = commands;
  }

  timerFired(): void {
    this.#fired++;
  }

  /** `share` is the used share of the quota. */
  measured(bytes: number, share: number, nowMs: number, [began, ended]: WalkSpan): void {
    this.isOverfull = share > TOLERATED_SHARE;
    const blamedBytes = bytes - this.#takeGrowthByTimers(bytes);
    const isPeak = blamedBytes > (this.#peakBytes ?? bytes) && this.isOverfull;
    const hasGrown = blamedBytes > this.#bytes;
    this.#bytes = bytes;
    this.#peakBytes = share < 1 ? undefined : Math.max(bytes, this.#peakBytes ?? 0);
    for (const name of this.#names.values()) {
      if (name.ended === 0 && this.isFull) continue;
      // A count beyond `ended` is from an instance of the machine that a snapshot has replaced.
      const isMissed = this.isFull && name.endedAt > began && name.endedAt <= ended;
      if (!isMissed) name.ended = 0;
      if (hasGrown) name.window = FIRST_WINDOW;
      else if (!isMissed) name.window = Math.min(2 * name.window, MAX_WINDOW);
      if (isPeak) {
        name.strikes++;
        name.nextProbeMs = nowMs + probeDelayMs(name);
      } else if (!isMissed) name.strikes = 0;
    }
  }

  isSlowed(name: string): boolean {
    return (this.#names.get(name)?.strikes ?? 0) > 0;
  }

  /** How many of the `wanted` messages a consumer gets. */
  grant(name: string, wanted: number, nowMs: number): number {
    const known = this.#names.get(name);
    if (!this.isFull || known === undefined || wanted === 0) return wanted;
    if (known.strikes === 0) return Math.max(0, Math.min(wanted, known.window - known.ended));
    if (this.#names.values().some(({ ended, strikes }) => strikes > 0 && ended > 0)) return 0;
    if (nowMs < Math.max(known.nextProbeMs, this.#probedMs + BETWEEN_PROBES_MS)) return 0;
    this.#probedMs = nowMs;
    known.nextProbeMs = nowMs + probeDelayMs(known);
    return 1;
  }

  /** Estimates what timers have added since the last walk. */
  #takeGrowthByTimers(bytes: number): number {
    const fired = this.#fired;
    this.#fired = 0;
    if (!this.isFull) this.#ofTimers = { bytes: 0, fired: 0 };
    else if (fired > 0 && [...this.#names.values()].every(({ ended }) => ended === 0)) {
      this.#ofTimers.bytes += bytes - this.#bytes;
      this.#ofTimers.fired += fired;
    }
    return (fired * Math.max(0, this.#ofTimers.bytes)) / Math.max(1, this.#ofTimers.fired);
  }
}

function firstThrottle(): NameThrottle {
  return { ended: 0, endedAt: 0, window: FIRST_WINDOW, strikes: 0, nextProbeMs: 0 };
}

function probeDelayMs({ strikes }: NameThrottle): number {
  return Math.min(BETWEEN_PROBES_MS * 4 ** (strikes - 1), LONGEST_DELAY_MS);
}
