// Wakes those who wait for a lock, on the member that they asked.

/** `token` is the fencing token of the lock. */
export type GrantWake = (token: number) => void;

export class GrantWaiters {
  readonly #waiting = new Map<number, Set<GrantWake>>();

  /** The leases that somebody waits for. */
  get leases(): readonly number[] {
    return [...this.#waiting.keys()];
  }

  /** Calls `wake` once, when the claim of this lease gets its place. Returns a cancel function. */
  wait(lease: number, wake: GrantWake): () => void {
    const some = this.#waiting.get(lease) ?? new Set();
    this.#waiting.set(lease, some.add(wake));
    return () => {
      some.delete(wake);
      if (some.size === 0 && this.#waiting.get(lease) === some) this.#waiting.delete(lease);
    };
  }

  tell(lease: number, token: number): void {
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
