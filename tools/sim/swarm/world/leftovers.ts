// A simulated process that is killed closes nothing, so the inspector's real timers keep the whole
// simulated world in memory. A search would become larger from seed to seed.
import { backgroundClock } from '../../../../src/host/index.ts';

/** Ends the background timers of `work`, as the end of a real process would. */
export function withoutLeftovers<T>(work: () => Promise<T>): Promise<T> {
  const { after } = backgroundClock;
  const cancels: (() => void)[] = [];
  backgroundClock.after = (delayMs, callback) => {
    const cancel = after(delayMs, callback);
    cancels.push(cancel);
    return cancel;
  };
  return work().finally(() => {
    backgroundClock.after = after;
    for (const cancel of cancels.splice(0)) cancel();
  });
}
