// Computes phi, the suspicion level of a silent node, from the intervals of its earlier heartbeats.
// Phi is -log10 of the probability that a live node is silent for this long: at 8, one in 100
// million silences is a false alarm. (Hayashibara et al., The phi accrual failure detector.)

export interface HeartbeatSettings {
  /** How many intervals are remembered. */
  readonly maxSamples: number;
  /** The lower bound for the standard deviation of the intervals. */
  readonly minDeviationMs: number;
  /** The acceptable pause, which is added to the usual interval. */
  readonly pauseMs: number;
}

/** The expected interval until the first ones are known. */
const FIRST_INTERVAL_MS = 10_000;
const MIN_SAMPLES = 3;
/**
 * Messages in a burst count as one heartbeat: otherwise the next silence would look like a failure.
 */
const BURST_MS = 50;

export class Heartbeats {
  readonly #settings: HeartbeatSettings;
  /** A ring buffer, once it is full. */
  readonly #intervals: number[] = [];
  #next = 0;
  #sum = 0;
  #sumOfSquares = 0;
  #burstMs: number;
  #lastMs: number;

  constructor(settings: HeartbeatSettings, nowMs: number) {
    this.#settings = settings;
    this.#burstMs = nowMs;
    this.#lastMs = nowMs;
  }

  get lastMs(): number {
    return this.#lastMs;
  }

  /** `isUsual`: the interval before this heartbeat is a valid sample, and not an outage. */
  beat(nowMs: number, isUsual: boolean): void {
    this.#lastMs = nowMs;
    if (isUsual && nowMs - this.#burstMs < BURST_MS) return;
    if (isUsual) this.#add(nowMs - this.#burstMs);
    this.#burstMs = nowMs;
  }

  /** Returns phi for the silence since the last heartbeat, or since a later time. */
  phi(nowMs: number, sinceMs: number = this.#lastMs): number {
    const { minDeviationMs, pauseMs } = this.#settings;
    const count = this.#intervals.length;
    const isKnown = count >= MIN_SAMPLES;
    const mean = isKnown ? this.#sum / count : FIRST_INTERVAL_MS;
    const variance = isKnown ? this.#sumOfSquares / count - mean ** 2 : (mean / 4) ** 2;
    const deviation = Math.max(minDeviationMs, Math.sqrt(Math.max(0, variance)));
    return phiOf((nowMs - Math.max(sinceMs, this.#lastMs) - mean - pauseMs) / deviation);
  }

  #add(intervalMs: number): void {
    const { maxSamples } = this.#settings;
    const replaced = this.#intervals[this.#next] ?? 0;
    this.#intervals[this.#next] = intervalMs;
    this.#next = (this.#next + 1) % maxSamples;
    this.#sum += intervalMs - replaced;
    this.#sumOfSquares += intervalMs ** 2 - replaced ** 2;
  }
}

/**
 * Approximates the normal distribution with a logistic function, to within 1 %. The logarithm is
 * taken symbolically, because the probability would underflow to 0 for long silences.
 */
function phiOf(deviations: number): number {
  const x = deviations * (1.5976 + 0.070566 * deviations ** 2);
  return (Math.max(x, 0) + Math.log1p(Math.exp(-Math.abs(x)))) / Math.LN10;
}
