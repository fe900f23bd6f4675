// Aggregates the readings of a time window: the increase of a counter, or the mean of a gauge.
import { TimeWindow } from '../../host/index.ts';
import type { AlertWindow } from './alert-rule.ts';

interface ReadingBucket {
  /** The total increase of the readings. */
  rise: number;
  /** The time from the previous reading to the last one in this bucket. */
  coveredMs: number;
  count: number;
  sum: number;
  min: number;
  max: number;
}

export class ReadingWindow {
  readonly #as: AlertWindow['as'];
  readonly #ms: number;
  readonly #buckets: TimeWindow<ReadingBucket>;
  #last: { readonly value: number; readonly atMs: number } | undefined;

  constructor({ as, ms }: AlertWindow) {
    this.#as = as;
    this.#ms = ms;
    this.#buckets = new TimeWindow(ms, () => {
      return { rise: 0, coveredMs: 0, count: 0, sum: 0, min: Infinity, max: -Infinity };
    });
  }

  add(value: number, nowMs: number): void {
    const bucket = this.#buckets.current(nowMs);
    const { atMs, value: before } = this.#last ?? { atMs: -Infinity, value };
    // After a longer gap, it is unknown how much of the increase belongs to this window.
    if (nowMs - atMs <= this.#ms) {
      // A counter that has decreased was reset to 0.
      bucket.rise += value >= before ? value - before : value;
      bucket.coveredMs += nowMs - atMs;
    }
    this.#last = { value, atMs: nowMs };
    bucket.count += 1;
    bucket.sum += value;
    bucket.min = Math.min(bucket.min, value);
    bucket.max = Math.max(bucket.max, value);
  }

  /** Returns undefined if there are too few readings. */
  result(nowMs: number): number | undefined {
    const parts = this.#buckets.parts(nowMs);
    const total = (key: keyof ReadingBucket) => parts.reduce((sum, bucket) => sum + bucket[key], 0);
    if (parts.length === 0) return undefined;
    switch (this.#as) {
      case 'increase':
        return total('coveredMs') === 0 ? undefined : total('rise');
      case 'rate':
        return total('coveredMs') === 0 ? undefined : (total('rise') / total('coveredMs')) * 1000;
      case 'mean':
        return total('sum') / total('count');
      case 'min':
        return Math.min(...parts.map(({ min }) => min));
      case 'max':
        return Math.max(...parts.map(({ max }) => max));
      default:
        return this.#as satisfies never;
    }
  }
}
