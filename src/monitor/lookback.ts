// Keeps earlier values of a running total, to compute its recent increase regardless of how often
// it is read. After a pause longer than the window, the increase covers the whole pause.

interface LookbackEntry<T> {
  readonly atMs: number;
  readonly value: T;
}

/** The number of entries for one window. */
const ENTRIES = 10;

export class Lookback<T> {
  readonly #windowMs: number;
  #entries: readonly LookbackEntry<T>[] = [];

  constructor(windowMs: number) {
    this.#windowMs = windowMs;
  }

  /**
   * Records `value`. Returns the entry from about `windowMs` ago, or else the oldest one since
   * then, or undefined on the first call.
   */
  add(value: T, nowMs: number): LookbackEntry<T> | undefined {
    const start = this.#entries.findLastIndex(({ atMs }) => atMs <= nowMs - this.#windowMs);
    this.#entries = this.#entries.slice(Math.max(0, start));
    const [before] = this.#entries;
    const last = this.#entries.at(-1);
    if (last === undefined || nowMs - last.atMs >= this.#windowMs / ENTRIES) {
      this.#entries = [...this.#entries, { atMs: nowMs, value }];
    }
    return before;
  }
}
