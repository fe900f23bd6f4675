// Sums up the readings of a while: how much a counter has risen, or the mean of a gauge.
import { TimeWindow } from '../../host/index.ts';
import type { AlertWindow } from './alert-rule.ts';

interface Part {
  /** By how much the readings have risen in all. */
  rise: number;
  /** From the reading before to the last one of this part. */
  coveredMs: number;
  count: number;
  sum: number;
  min: number;
  max: number;
}

export class ReadingWindow {
  readonly #as: AlertWindow['as'];
  readonly #ms: number;
  readonly #parts: TimeWindow<Part>;
  #last: { readonly value: number; readonly atMs: number } | undefined;

  constructor({ as, ms }: AlertWindow) {
    this.#as = as;
    this.#ms = ms;
    this.#parts = new TimeWindow(ms, () => {
      return { rise: 0, coveredMs: 0, count: 0, sum: 0, min: Infinity, max: -Infinity };
    });
  }

  add(value: number, nowMs: number): void {
    const part = this.#parts.current(nowMs);
    const { atMs, value: before } = this.#last ?? { atMs: -Infinity, value };
    // After a longer gap, nobody knows what of the rise belongs to this window.
    if (nowMs - atMs <= this.#ms) {
      // A counter that is smaller than before has begun again at 0.
      part.rise += value >= before ? value - before : value;
      part.coveredMs += nowMs - atMs;
    }
    this.#last = { value, atMs: nowMs };
    part.count += 1;
    part.sum += value;
    part.min = Math.min(part.min, value);
    part.max = Math.max(part.max, value);
  }

  /** Undefined if there are too few readings to tell. */
  result(nowMs: number): number | undefined {
    const parts = this.#parts.parts(nowMs);
    const total = (key: keyof Part) => parts.reduce((sum, part) => sum + part[key], 0);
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
