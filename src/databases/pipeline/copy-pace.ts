// Decides when a copy begins and when it may read its next page, so that it does not slow down
// those who use the databases. Changes do not wait: they are few, and readers want them at once.
import type { Clock } from '../../contracts/index.ts';
import type { Rule } from '../../lib/check-arguments.ts';

export interface CopyPaceOptions {
  readonly maxRowsPerSecond?: number | undefined;
  readonly copyEveryMs?: number | undefined;
  readonly between?: readonly [from: string, to: string] | undefined;
}

const TIME = /^([01]\d|2[0-3]):[0-5]\d$/;
const MINUTE_MS = 60_000;

export const BETWEEN: Rule = {
  accepted: "two different times of day, such as ['01:00', '05:00']",
  accepts: (value) => {
    const times: readonly unknown[] = Array.isArray(value) ? value : [];
    const isValid = times.every((time) => typeof time === 'string' && TIME.test(time));
    return times.length === 2 && isValid && times[0] !== times[1];
  },
};

export class CopyPace {
  readonly #clock: Clock;
  readonly #options: CopyPaceOptions;
  /** The earliest time at which the rate limit allows the next page. */
  #nextAt = Number.NEGATIVE_INFINITY;
  /** When the next regular copy begins, by the wall clock. */
  #dueAtMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, options: CopyPaceOptions) {
    this.#clock = clock;
    this.#options = options;
    this.planNextCopy();
  }

  isCopyDue(): boolean {
    return this.#clock.wallMs() >= this.#dueAtMs;
  }

  /** Counted from 1970, not from now: a process that is restarted daily would never get there. */
  planNextCopy(): void {
    const { copyEveryMs } = this.#options;
    if (copyEveryMs === undefined) return;
    this.#dueAtMs = (Math.floor(this.#clock.wallMs() / copyEveryMs) + 1) * copyEveryMs;
  }

  /** A page has no more rows than a second allows, so that the load is even. */
  get maxRows(): number {
    return this.#options.maxRowsPerSecond ?? Number.POSITIVE_INFINITY;
  }

  mayCopy(): boolean {
    return this.#clock.now() >= this.#nextAt && this.#isTime();
  }

  /** In the time zone of this process. The second time may be on the next day. */
  #isTime(): boolean {
    const { between } = this.#options;
    if (between === undefined) return true;
    const now = new Date(this.#clock.wallMs());
    const time = new Date(now.getTime() - now.getTimezoneOffset() * MINUTE_MS)
      .toISOString()
      .slice(11, 16);
    const [from, to] = between;
    return from < to ? from <= time && time < to : from <= time || time < to;
  }

  count(rows: number): void {
    this.#nextAt = this.#clock.now() + (rows * 1000) / this.maxRows;
  }
}
