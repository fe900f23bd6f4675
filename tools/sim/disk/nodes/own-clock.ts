// The clock of one process, based on the one that the test moves.
import type { Cancel, Clock } from '../../../../src/contracts/index.ts';

/** The clock of one process. It can stall, be suspended, end, or have its wall clock set. */
export class OwnClock implements Clock {
  readonly #inner: Clock;
  /** The callbacks that wait while the process is stalled; undefined while it is not. */
  #waiting: (() => void)[] | undefined;
  #isOver = false;
  wallAheadMs = 0;
  timersFired = 0;
  /** How fast the monotonic clock runs, and so by how much timers fire too late or too early. */
  rate = 1;
  offMs = 0;

  constructor(inner: Clock) {
    this.#inner = inner;
  }

  now(): number {
    return this.#inner.now() * this.rate;
  }

  wallMs(): number {
    return this.#inner.wallMs() + this.wallAheadMs;
  }

  soon(callback: () => void): void {
    this.#inner.soon(() => this.#run(callback));
  }

  after(delayMs: number, callback: () => void): Cancel {
    return this.#inner.after(delayMs / this.rate + this.offMs, () => {
      this.timersFired++;
      this.#run(callback);
    });
  }

  /** Stalls the event loop until it is resumed. */
  stall(): void {
    this.#waiting ??= [];
  }

  goOn(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    for (const callback of waiting) this.#run(callback);
  }

  /** The process has ended, so its callbacks never run. */
  end(): void {
    this.#isOver = true;
    this.#waiting = undefined;
  }

  #run(callback: () => void): void {
    if (this.#isOver) return;
    if (this.#waiting === undefined) callback();
    else this.#waiting.push(callback);
  }
}
