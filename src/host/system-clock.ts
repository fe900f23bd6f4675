// The system clock. Its timers keep the process alive, as an open node should.
import { performance } from 'node:perf_hooks';
import type { Cancel, Clock } from '../contracts/index.ts';
import { MAX_TIMER_MS } from '../lib/check-arguments.ts';

/**
 * The default `Clock`, which uses the time and timers of the process.
 *
 * @category Options
 */
export const systemClock: Clock = {
  now: () => performance.now(),
  wallMs: () => Date.now(),
  after: (delayMs, callback) => startTimer(delayMs, callback, true),
  soon: (callback) => {
    setImmediate(callback);
  },
};

/** The same clock, but its timers do not keep the process alive. */
export const backgroundClock: Clock = {
  ...systemClock,
  after: (delayMs, callback) => startTimer(delayMs, callback, false),
};

/** A delay that is too long for one timer takes several, one after the other. */
function startTimer(delayMs: number, callback: () => void, keepsAlive: boolean): Cancel {
  let timer: NodeJS.Timeout;
  const start = (leftMs: number) => {
    const isLast = !(leftMs > MAX_TIMER_MS);
    const next = isLast ? callback : () => start(leftMs - MAX_TIMER_MS);
    // Node.js drops a fraction. The timer would fire early, and its owner would need a second one.
    timer = setTimeout(next, isLast ? Math.ceil(leftMs) : MAX_TIMER_MS);
    if (!keepsAlive) timer.unref();
  };
  start(delayMs);
  return () => clearTimeout(timer);
}
