// A clock that stands still until a test moves it, so that no test needs to sleep.
import type { Cancel, Clock } from '../contracts/index.ts';
import { wrongArgument } from '../lib/check-arguments.ts';

interface Timer {
  readonly dueMs: number;
  readonly callback: () => void;
}

/** The most rounds of callbacks in one call of `settle`. */
const MAX_ROUNDS = 100_000;
/** The end of a skip passes as usual, so that a cluster has a leader again, and has caught up. */
const WAKING_MS = 10_000;

/**
 * A `Clock` that only advances when the test says so.
 *
 * @category Main API
 */
export class ManualClock implements Clock {
  #nowMs = 0;
  #soon: (() => void)[] = [];
  /** Sorted so that the next timer is the last one. */
  readonly #timers: Timer[] = [];
  readonly #epochMs: number;
  #hold: Promise<unknown> | undefined;

  /** `epochMs` is what the wall clock shows at the start, in ms. Default: 2020-01-01. */
  constructor(epochMs: number = Date.UTC(2020, 0, 1)) {
    this.#epochMs = epochMs;
  }

  now(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return this.#epochMs + this.#nowMs;
  }

  after(delayMs: number, callback: () => void): Cancel {
    const timers = this.#timers;
    const timer = { dueMs: this.#nowMs + Math.max(0, delayMs), callback };
    timers.splice(this.#placeOf(timer.dueMs), 0, timer);
    return () => {
      const place = timers.indexOf(timer);
      if (place !== -1) timers.splice(place, 1);
    };
  }

  soon(callback: () => void): void {
    this.#soon.push(callback);
  }

  /** The number of pending timers. */
  get pendingTimers(): number {
    return this.#timers.length;
  }

  /** Runs everything that needs no time: callbacks, and the promises between them. */
  async settle(): Promise<void> {
    await this.#hold;
    await nextMacrotask();
    await this.#settle();
  }

  /**
   * Moves the clock on by `ms`. Each timer on the way fires at its own time, and everything settles
   * in between.
   */
  async advance(ms: number): Promise<void> {
    checkTime('advance', ms);
    const target = this.#nowMs + ms;
    await this.settle();
    for (;;) {
      const timer = this.#timers.at(-1);
      if (timer === undefined || timer.dueMs > target) break;
      this.#timers.pop();
      this.#nowMs = Math.max(this.#nowMs, timer.dueMs);
      timer.callback();
      await this.#settle();
    }
    // Two callers may move the clock at once.
    this.#nowMs = Math.max(this.#nowMs, target);
  }

  /**
   * Moves the clock on by `ms`, at a cost that does not grow with `ms`. Only the last ten seconds
   * pass as in `advance`. The time before them passes at once, as if every process had been paused:
   * the timers that were due then fire late, and leases expire.
   */
  async skip(ms: number): Promise<void> {
    checkTime('skip', ms);
    await this.settle();
    this.#nowMs += Math.max(0, ms - WAKING_MS);
    await this.advance(Math.min(ms, WAKING_MS));
  }

  /**
   * Moves the clock on, in steps of `stepMs`, until `done` returns true. Throws after `limitMs`.
   */
  async until(done: () => boolean, limitMs = 60_000, stepMs = 5): Promise<void> {
    await this.settle();
    for (let passed = 0; !done(); passed += stepMs) {
      if (passed >= limitMs)
        throw new Error(`until: the condition was still false after ${limitMs} ms`);
      await this.advance(stepMs);
    }
  }

  /** Moves the clock on until `promise` settles, and settles like it. Throws as `until` does. */
  async run<T>(promise: PromiseLike<T>, limitMs?: number): Promise<T> {
    let isSettled = false;
    const end = () => {
      isSettled = true;
    };
    promise.then(end, end);
    await this.until(() => isSettled, limitMs);
    return promise;
  }

  /**
   * Keeps the time still until work outside of this clock has ended.
   *
   * @internal
   */
  holdUntil(work: PromiseLike<unknown>): void {
    this.#hold = Promise.allSettled([this.#hold, work]);
  }

  async #settle(): Promise<void> {
    await promisesSettled();
    for (let round = 0; this.#soon.length > 0; round++) {
      if (round === MAX_ROUNDS)
        throw new Error(`settle: callbacks still cause callbacks after ${MAX_ROUNDS} rounds`);
      const due = this.#soon;
      this.#soon = [];
      for (const callback of due) callback();
      await promisesSettled();
    }
  }

  /** Where to insert a new timer: it fires after those that are due at the same time. */
  #placeOf(dueMs: number): number {
    const timers = this.#timers;
    let low = 0;
    let high = timers.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((timers[middle] as Timer).dueMs > dueMs) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** With `NaN` as its time, the clock would fire the timers of a cluster for ever. */
function checkTime(method: string, ms: unknown): void {
  if (typeof ms !== 'number' || Number.isNaN(ms))
    throw wrongArgument(`${method}: ms`, ms, 'a number');
}

/** Real files and sockets can make progress meanwhile. */
function nextMacrotask(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}

/** Ticks run when no promise has anything left to do. That costs a quarter of a macrotask. */
function promisesSettled(): Promise<void> {
  return new Promise((resolve) => queueMicrotask(() => process.nextTick(resolve)));
}
