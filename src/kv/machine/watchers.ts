// Wakes watchers when their keys change. A watcher has no queue. It resumes from its position in
// the change log when it is ready.

/** The full name of a watched key, or the prefix of several. */
export interface WatchedNames {
  readonly name: string;
  readonly isPrefix: boolean;
}

/** The member was closed, or has stopped because of `fault`. */
export interface Ended {
  readonly fault: Error | undefined;
}

/**
 * Wakes a watcher. None of its keys has changed up to the revision `seen`. With `ended`, no more
 * changes will come.
 */
export type Wake = (seen: number, ended?: Ended) => void;

/**
 * All watchers are woken after this many revisions, so that their positions stay within the change
 * log.
 */
const WAKE_ALL_REVISIONS = 10_000;

export class Watchers {
  readonly #byName = new Map<string, Set<Wake>>();
  readonly #byPrefix = new Map<string, Set<Wake>>();
  #marked = 0;
  /** Is set once the member has ended. */
  ended: Ended | undefined;

  get hasAny(): boolean {
    return this.#byName.size > 0 || this.#byPrefix.size > 0;
  }

  /** Calls `wake` once, at the next change of a watched key. Returns a function that cancels it. */
  wait({ isPrefix, name }: WatchedNames, wake: Wake): () => void {
    if (this.ended !== undefined) {
      wake(this.#marked, this.ended);
      return () => undefined;
    }
    const waiting = isPrefix ? this.#byPrefix : this.#byName;
    const some = waiting.get(name) ?? new Set();
    waiting.set(name, some.add(wake));
    return () => {
      some.delete(wake);
      if (some.size === 0 && waiting.get(name) === some) waiting.delete(name);
    };
  }

  /** Wakes the watchers of these keys. A transaction after the revision `seen` has changed them. */
  notify(names: readonly string[], seen: number): void {
    // A lookup would take longer than the rest if only prefixes are watched.
    const areNamed = this.#byName.size > 0;
    for (const name of names) {
      if (areNamed && this.#byName.has(name)) this.#wake(this.#byName, name, seen);
      for (const prefix of this.#byPrefix.keys()) {
        if (name.startsWith(prefix)) this.#wake(this.#byPrefix, prefix, seen);
      }
    }
    if (seen - this.#marked >= WAKE_ALL_REVISIONS) this.notifyAll(seen);
  }

  /** Wakes all watchers, whatever has changed. */
  notifyAll(seen: number): void {
    this.#marked = seen;
    for (const waiting of [this.#byName, this.#byPrefix]) {
      for (const name of waiting.keys()) this.#wake(waiting, name, seen);
    }
  }

  /** The member applies nothing more. Ends all watchers, which would otherwise wait forever. */
  end(seen: number, ended: Ended): void {
    this.ended = ended;
    this.notifyAll(seen);
  }

  #wake(waiting: Map<string, Set<Wake>>, name: string, seen: number): void {
    const some = waiting.get(name) ?? [];
    waiting.delete(name);
    for (const wake of some) {
      try {
        wake(seen, this.ended);
      } catch (error) {
        // A command is being applied. An error in a watcher must not make that fail.
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }
}
