// A clock that stops while the process is paused.
//
// The problem: a leads b and c, all in one process, and that process is paused for 400 ms by a busy
// machine, a garbage collection or a breakpoint. Afterwards a has not heard from a majority for an
// election timeout, so it steps down, and its calls fail. But nobody was unreachable.
//
// The obvious answer is a longer timeout, but there is always a longer pause.
//
// The rule: members that share an event loop also share this clock, which advances by at most one
// step between two runs of its own timer. No timeout expires during a pause. The wall clock goes
// on, so a member treats a pause as a suspended machine: it gives up its lease, and trusts nothing
// that it knew about the freshness of its data (raft/clocks.ts).
import type { Cancel, Clock } from '../contracts/index.ts';
import { backgroundClock, systemClock } from '../host/index.ts';

export class PausingClock implements Clock {
  readonly #stepMs: number;
  /** The sum of all pauses so far. */
  #pausedMs = 0;
  /** This clock does not pass this time until the watchdog has run; Infinity while none is set. */
  #limitMs = Number.POSITIVE_INFINITY;
  /** The number of callbacks that wait. Without any, the watchdog ends. */
  #waiting = 0;

  /** A pause counts as at most `stepMs`. */
  constructor(stepMs: number) {
    this.#stepMs = stepMs;
  }

  now(): number {
    return Math.min(systemClock.now() - this.#pausedMs, this.#limitMs);
  }

  wallMs(): number {
    return systemClock.wallMs();
  }

  after(delayMs: number, callback: () => void): Cancel {
    const dueMs = this.now() + delayMs;
    let isWaiting = true;
    const end = () => {
      if (isWaiting) this.#waiting--;
      isWaiting = false;
    };
    const fire = () => {
      const leftMs = dueMs - this.now();
      // The timers of Node.js count whole milliseconds, and may be one early.
      if (leftMs > 1) cancel = systemClock.after(leftMs, fire);
      else {
        end();
        callback();
      }
    };
    let cancel = systemClock.after(delayMs, fire);
    this.#add();
    return () => {
      end();
      cancel();
    };
  }

  soon(callback: () => void): void {
    this.#add();
    systemClock.soon(() => {
      this.#waiting--;
      callback();
    });
  }

  #add(): void {
    this.#waiting++;
    if (this.#limitMs === Number.POSITIVE_INFINITY) this.#watch();
  }

  readonly #watch = (): void => {
    const systemMs = systemClock.now();
    const nowMs = Math.min(systemMs - this.#pausedMs, this.#limitMs);
    this.#pausedMs = systemMs - nowMs;
    this.#limitMs = this.#waiting === 0 ? Number.POSITIVE_INFINITY : nowMs + this.#stepMs;
    if (this.#waiting > 0) backgroundClock.after(this.#stepMs / 3, this.#watch);
  };
}
