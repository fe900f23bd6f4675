// Notifies lock holders and waiters that their member is closing, and waits for their cleanup.
import type { Cancel } from '../../contracts/index.ts';

/** The member stays open until the promise resolves, but only for a moment. It must not throw. */
export type ClosingListener = () => PromiseLike<void> | undefined;

/** @internal */
export class ClosingListeners {
  readonly #listeners = new Set<ClosingListener>();
  #isClosing = false;
  #cleanup: Promise<void> | undefined;

  /** Calls `listener` once; at once if the member is closing or has ended. */
  add(listener: ClosingListener): Cancel {
    if (this.#isClosing) void listener();
    else this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Returns undefined if no listener has anything to clean up. */
  close(): Promise<void> | undefined {
    if (this.#isClosing) return this.#cleanup;
    this.#isClosing = true;
    const listeners = [...this.#listeners];
    this.#listeners.clear();
    const cleanups = listeners.flatMap((listener) => listener() ?? []);
    if (cleanups.length > 0) this.#cleanup = Promise.all(cleanups).then(() => undefined);
    return this.#cleanup;
  }

  /** Another member runs the machine from now on. */
  reopen(): void {
    this.#isClosing = false;
    this.#cleanup = undefined;
  }
}
