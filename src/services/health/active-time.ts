// A clock that excludes this process's own pauses. After a pause, every node seems to have been
// silent, although its heartbeats are waiting to be read. So at most `maxMs` counts between two
// ticks, however late the second one is.

export class ActiveTime {
  readonly #now: () => number;
  readonly #maxMs: number;
  #countedMs = 0;
  #tickedAtMs: number;

  constructor(now: () => number, maxMs: number) {
    this.#now = now;
    this.#maxMs = maxMs;
    this.#tickedAtMs = now();
  }

  /** In ms. It stops while the process is paused. */
  now(): number {
    return this.#countedMs + Math.min(this.#maxMs, this.#now() - this.#tickedAtMs);
  }

  /** Call it at intervals shorter than `maxMs`. */
  tick(): void {
    this.#countedMs = this.now();
    this.#tickedAtMs = this.#now();
  }
}
