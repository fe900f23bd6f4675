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
  /**
   * The number of watched prefixes of each length. A write looks up its own prefixes of these
   * lengths, so its cost does not grow with the number of watchers.
   */
  readonly #prefixLengths = new Map<number, number>();
  /** The revision at which all watchers were last woken. */
  #wokenAt = 0;
  /** Is set once the member has ended. */
  ended: Ended | undefined;

  get hasAny(): boolean {
    return this.#byName.size > 0 || this.#byPrefix.size > 0;
  }

  /** Calls `wake` once, at the next change of a watched key. Returns a function that cancels it. */
  wait({ isPrefix, name }: WatchedNames, wake: Wake): () => void {
    if (this.ended !== undefined) {
      wake(this.#wokenAt, this.ended);
      return () => undefined;
    }
    const waiting = isPrefix ? this.#byPrefix : this.#byName;
    const some = waiting.get(name) ?? new Set();
    if (isPrefix && !waiting.has(name)) this.#countPrefix(name, 1);
    waiting.set(name, some.add(wake));
    return () => {
      some.delete(wake);
      if (some.size === 0 && waiting.get(name) === some) this.#remove(waiting, name);
    };
  }

  /** Wakes the watchers of these keys. A transaction after the revision `seen` has changed them. */
  notify(names: readonly string[], seen: number): void {
    // A lookup would take longer than the rest if only prefixes are watched.
    const areNamed = this.#byName.size > 0;
    for (const name of names) {
      if (areNamed) this.#wake(this.#byName, name, seen);
      for (const length of this.#prefixLengths.keys()) {
        if (length <= name.length) this.#wake(this.#byPrefix, name.slice(0, length), seen);
      }
    }
    if (seen - this.#wokenAt >= WAKE_ALL_REVISIONS) this.notifyAll(seen);
  }

  /** Wakes all watchers, whatever has changed. */
  notifyAll(seen: number): void {
    this.#wokenAt = seen;
    for (const waiting of [this.#byName, this.#byPrefix]) {
      for (const name of waiting.keys()) this.#wake(waiting, name, seen);
    }
  }

  /** The member applies nothing more. Ends all watchers, which would otherwise wait forever. */
  end(seen: number, ended: Ended): void {
    this.ended = ended;
    this.notifyAll(seen);
  }

  #remove(waiting: Map<string, Set<Wake>>, name: string): void {
    waiting.delete(name);
    if (waiting === this.#byPrefix) this.#countPrefix(name, -1);
  }

  #countPrefix({ length }: string, change: 1 | -1): void {
    const count = (this.#prefixLengths.get(length) ?? 0) + change;
    if (count === 0) this.#prefixLengths.delete(length);
    else this.#prefixLengths.set(length, count);
  }

  #wake(waiting: Map<string, Set<Wake>>, name: string, seen: number): void {
    const some = waiting.get(name);
    if (some === undefined) return;
    this.#remove(waiting, name);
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
