// Wakes the local callers that wait for a lock, when their claim is granted.

/** Is called when a lock is granted, with its fencing token. */
export type GrantWake = (token: number) => void;

/** @internal */
export class GrantWaiters {
  readonly #waiting = new Map<number, Set<GrantWake>>();

  /** The leases of the claims that are awaited. */
  get leases(): readonly number[] {
    return [...this.#waiting.keys()];
  }

  /** Calls `wake` once, when the claim of this lease is granted. Returns a cancel function. */
  wait(lease: number, wake: GrantWake): () => void {
    const some = this.#waiting.get(lease) ?? new Set();
    this.#waiting.set(lease, some.add(wake));
    return () => {
      some.delete(wake);
      if (some.size === 0 && this.#waiting.get(lease) === some) this.#waiting.delete(lease);
    };
  }

  notify(lease: number, token: number): void {
    const some = this.#waiting.get(lease);
    if (some === undefined) return;
    this.#waiting.delete(lease);
    for (const wake of some) {
      try {
        wake(token);
      } catch (error) {
        // A command is being applied. An error in a listener must not make that fail.
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }
}
