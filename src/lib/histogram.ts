// A distribution of numbers in buckets with fixed bounds, eight for each doubling. A sample costs a
// few operations and no memory.

/**
 * Percentiles are bounds of buckets, so they may be too high by up to an eighth.
 *
 * @category Metrics
 */
export interface HistogramSnapshot {
  /** Number of samples. */
  readonly count: number;
  readonly sum: number;
  /** The smallest and the largest sample, exactly; 0 without samples. */
  readonly min: number;
  readonly max: number;
  /** Percentiles: half of all samples are at most `p50`. */
  readonly p50: number;
  readonly p90: number;
  readonly p99: number;
  /** The buckets with samples, in ascending order. */
  readonly buckets: readonly HistogramBucket[];
}

/**
 * One bucket of a histogram.
 *
 * @category Metrics
 */
export interface HistogramBucket {
  /** Samples in this bucket are at most this, and above the bound of the bucket before. */
  readonly upTo: number;
  readonly count: number;
}

const PART_BITS = 3;
/** Buckets for each doubling: a count. */
const PARTS = 2 ** PART_BITS;
const BUCKETS = (32 - PART_BITS + 1) * PARTS;
const LARGEST = 2 ** 32 - 1;

export class Histogram {
  /** Width of the smallest bucket. */
  readonly #unit: number;
  readonly #counts = new Float64Array(BUCKETS);
  #count = 0;
  #sum = 0;
  #min = Number.POSITIVE_INFINITY;
  #max = 0;

  /** Distinguishes samples down to `unit`, and up to 2^32 times that. */
  constructor(unit: number) {
    this.#unit = unit;
  }

  record(sample: number): void {
    const value = Math.max(sample, 0);
    const at = bucketOf(value / this.#unit);
    this.#counts[at] = (this.#counts[at] ?? 0) + 1;
    this.#count++;
    this.#sum += value;
    if (value < this.#min) this.#min = value;
    if (value > this.#max) this.#max = value;
  }

  snapshot(): HistogramSnapshot {
    const buckets: HistogramBucket[] = [];
    // Samples are close together, so most buckets are empty.
    const last = this.#count === 0 ? -1 : bucketOf(this.#max / this.#unit);
    for (let at = bucketOf(this.#min / this.#unit); at <= last; at++) {
      const count = this.#counts[at] ?? 0;
      if (count > 0) buckets.push({ upTo: boundOf(at) * this.#unit, count });
    }
    return {
      count: this.#count,
      sum: this.#sum,
      min: this.#count === 0 ? 0 : this.#min,
      max: this.#max,
      ...quantilesOf(buckets, this.#count, this.#min, this.#max),
      buckets,
    };
  }
}

/**
 * The samples that `now` has and `before`, an earlier snapshot of the same histogram, has not. The
 * smallest and the largest one are only known as far as their buckets tell.
 */
export function histogramSince(
  now: HistogramSnapshot,
  before: HistogramSnapshot,
): HistogramSnapshot {
  // It has begun again since.
  if (before.count > now.count) return now;
  const known = new Map(before.buckets.map(({ count, upTo }) => [upTo, count]));
  const buckets = now.buckets
    .map(({ count, upTo }) => ({ upTo, count: count - (known.get(upTo) ?? 0) }))
    .filter(({ count }) => count > 0);
  const count = now.count - before.count;
  const min = buckets[0]?.upTo ?? 0;
  const max = Math.min(buckets.at(-1)?.upTo ?? 0, now.max);
  const quantiles = quantilesOf(buckets, count, min, max);
  return { count, sum: now.sum - before.sum, min, max, ...quantiles, buckets };
}

/** The samples of two histograms with the same bounds. */
export function histogramOfBoth(a: HistogramSnapshot, b: HistogramSnapshot): HistogramSnapshot {
  if (a.count === 0 || b.count === 0) return a.count === 0 ? b : a;
  const counts = new Map(a.buckets.map(({ count, upTo }) => [upTo, count]));
  for (const { count, upTo } of b.buckets) counts.set(upTo, (counts.get(upTo) ?? 0) + count);
  const buckets = [...counts]
    .map(([upTo, count]) => ({ upTo, count }))
    .sort((one, other) => one.upTo - other.upTo);
  const count = a.count + b.count;
  const min = Math.min(a.min, b.min);
  const max = Math.max(a.max, b.max);
  const quantiles = quantilesOf(buckets, count, min, max);
  return { count, sum: a.sum + b.sum, min, max, ...quantiles, buckets };
}

function quantilesOf(
  buckets: readonly HistogramBucket[],
  total: number,
  min: number,
  max: number,
): Pick<HistogramSnapshot, 'p50' | 'p90' | 'p99'> {
  const quantile = (share: number) => {
    const wanted = Math.ceil(total * share);
    let seen = 0;
    for (const { count, upTo } of buckets) {
      seen += count;
      if (seen >= wanted) return Math.min(Math.max(upTo, min), max);
    }
    return 0;
  };
  return { p50: quantile(0.5), p90: quantile(0.9), p99: quantile(0.99) };
}

/** For milliseconds, with a resolution of a microsecond. */
export function latencyHistogram(): Histogram {
  return new Histogram(0.001);
}

/** Bucket 0 ends at 1, bucket 1 at 2, … bucket 7 at 8. From there on each doubling has eight. */
function bucketOf(units: number): number {
  const whole = Math.min(Math.max(Math.ceil(units - 1e-6) - 1, 0), LARGEST) >>> 0;
  if (whole < PARTS) return whole;
  const top = 31 - Math.clz32(whole);
  return (top - PART_BITS + 1) * PARTS + ((whole >>> (top - PART_BITS)) & (PARTS - 1));
}

function boundOf(at: number): number {
  if (at < PARTS) return at + 1;
  const top = Math.floor(at / PARTS) + PART_BITS - 1;
  return (PARTS + (at % PARTS) + 1) * 2 ** (top - PART_BITS);
}
