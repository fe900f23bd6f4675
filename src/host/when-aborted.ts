// Listens to an AbortSignal. Hosts pass one signal, aborted on SIGTERM, to thousands of calls.
// Node.js warns of a leak from the eleventh listener on, and searches its list of listeners for
// each new one. So all calls share one listener for each signal.
import type { Cancel } from '../contracts/index.ts';

/** The callbacks of one signal. It is that signal's listener for as long as it has any. */
class Subscribers {
  readonly all = new Set<{ readonly callback: () => void }>();

  readonly notify = (): void => {
    for (const subscriber of this.all) {
      this.all.delete(subscriber);
      try {
        subscriber.callback();
      } catch (error) {
        // As with listeners of their own: the error is uncaught, and the others are still called.
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  };
}

/** This is state of the signals, not of the module: an entry is collected with its signal. */
const SUBSCRIBERS = new WeakMap<AbortSignal, Subscribers>();

const NOTHING: Cancel = () => undefined;

/**
 * Calls `callback` once when `signal` is aborted, or before it returns if the signal is aborted
 * already. Call the result when the wait is over: the signal may live much longer.
 */
export function whenAborted(signal: AbortSignal | undefined, callback: () => void): Cancel {
  if (signal === undefined) return NOTHING;
  if (signal.aborted) {
    callback();
    return NOTHING;
  }
  const subscribers = SUBSCRIBERS.get(signal) ?? new Subscribers();
  const { all, notify } = subscribers;
  if (all.size === 0) {
    SUBSCRIBERS.set(signal, subscribers);
    signal.addEventListener('abort', notify, { once: true });
  }
  const subscriber = { callback };
  all.add(subscriber);
  return () => {
    if (all.delete(subscriber) && all.size === 0) signal.removeEventListener('abort', notify);
  };
}
