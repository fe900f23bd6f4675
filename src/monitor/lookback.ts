// Remembers what a total was a while ago, and so tells how much was added lately. Asking more
// often changes nothing. After a pause longer than the window, the answer covers the whole pause.

interface Entry<T> {
  readonly atMs: number;
  readonly value: T;
}

/** The number of entries for one window. */
const ENTRIES = 10;

export class Lookback<T> {
  readonly #windowMs: number;
  #entries: readonly Entry<T>[] = [];

  constructor(windowMs: number) {
    this.#windowMs = windowMs;
  }

  /**
   * Returns what was added about `windowMs` ago, or the first that was added since then. Undefined
   * for the first one. Then it adds `value`.
   */
  add(value: T, nowMs: number): Entry<T> | undefined {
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
