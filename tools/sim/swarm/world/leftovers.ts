// A simulated process that is killed closes nothing, so it leaves two things in the real process.
// Each enabled AsyncLocalStorage slows down every promise, and the inspector's real timers keep the
// whole simulated world in memory. A search would become slower and larger from seed to seed.
import { AsyncLocalStorage } from 'node:async_hooks';
import { backgroundClock } from '../../../../src/host/index.ts';

/** Ends the storages and background timers of `work`, as the end of a real process would. */
export function withoutLeftovers<T>(work: () => Promise<T>): Promise<T> {
  const [disableAll, cancelAll] = [trackAsyncContexts(), trackBackgroundTimers()];
  return work().finally(disableAll).finally(cancelAll);
}

function trackBackgroundTimers(): () => void {
  const { after } = backgroundClock;
  const cancels: (() => void)[] = [];
  backgroundClock.after = (delayMs, callback) => {
    const cancel = after(delayMs, callback);
    cancels.push(cancel);
    return cancel;
  };
  return () => {
    backgroundClock.after = after;
    for (const cancel of cancels.splice(0)) cancel();
  };
}

/** Returns a function that disables each storage that was used since this call. */
export function trackAsyncContexts(): () => void {
  const { prototype } = AsyncLocalStorage;
  const { run } = prototype;
  const used = new Set<AsyncLocalStorage<unknown>>();
  prototype.run = function (this: AsyncLocalStorage<unknown>, ...args: unknown[]) {
    used.add(this);
    return Reflect.apply(run, this, args);
  };
  return () => {
    prototype.run = run;
    for (const storage of used) storage.disable();
  };
}
