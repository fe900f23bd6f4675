// Each enabled AsyncLocalStorage slows down every promise. A simulated process that is killed
// disables none of its own, so a search would become slower from seed to seed.
import { AsyncLocalStorage } from 'node:async_hooks';

/** Disables each storage that was used during `work`, as the end of a real process would. */
export function withOwnAsyncContexts<T>(work: () => Promise<T>): Promise<T> {
  const disableAll = trackAsyncContexts();
  return work().finally(disableAll);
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
