// The clock that a node uses. Tests and simulators replace it to control time, and the order in
// which callbacks run.

/**
 * The source of time and timers. Tests replace it with a `ManualClock` from `coxswain/testkit`.
 *
 * @category Pluggable interfaces
 */
export interface Clock {
  /** Milliseconds since any fixed moment. It must never go back, whatever the wall clock does. */
  now(): number;

  /**
   * Milliseconds since 1970, by the wall clock. It may be wrong or be set: entries are stamped with
   * it, and a new process compares it with those stamps to find where its watches begin.
   */
  wallMs(): number;

  /**
   * Calls `callback` once, `delayMs` from now or later, from a macrotask. Returns a function that
   * cancels the call.
   */
  after(delayMs: number, callback: () => void): Cancel;

  /**
   * Calls `callback` once, soon, from a macrotask, so that whatever has arrived by then is handled
   * first. The callbacks must run in the order of the calls.
   */
  soon(callback: () => void): void;
}

/**
 * Cancels a callback. It must do nothing when the callback has run, and when it is called twice.
 *
 * @category Options
 */
export type Cancel = () => void;
