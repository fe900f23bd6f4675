// A clock for tests with many failures: the pause after each one ends at once.
import type { Clock } from '../../../src/contracts/index.ts';
import { systemClock } from '../../../src/host/index.ts';

/** Timeouts keep their length. They are round numbers, while a backoff has jitter. */
export const hasty: Clock = {
  ...systemClock,
  after: (delayMs, callback) =>
    systemClock.after(delayMs % 5000 === 0 ? delayMs : Math.min(delayMs, 1), callback),
};
