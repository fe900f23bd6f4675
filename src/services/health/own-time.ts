// The time during which this process was able to hear others. After a pause of its own, everybody
// seems to have been silent, although their heartbeats are waiting to be read. So no more than
// `maxMs` counts between two ticks, however late the second one is.

export class OwnTime {
  readonly #now: () => number;
  readonly #maxMs: number;
  #countedMs = 0;
  #tickedAtMs: number;

  constructor(now: () => number, maxMs: number) {
    this.#now = now;
    this.#maxMs = maxMs;
    this.#tickedAtMs = now();
  }

  /** In ms. It stands still while the process does. */
  now(): number {
    return this.#countedMs + Math.min(this.#maxMs, this.#now() - this.#tickedAtMs);
  }

  /** Call it regularly, in less than `maxMs`. */
  tick(): void {
    this.#countedMs = this.now();
    this.#tickedAtMs = this.#now();
  }
}
