// Makes the transactions of one process wait in line where they would conflict, first come, first
// served. Without it, n callers on one key would spend n log entries on each commit.
//
// It is a readers-writer lock for each key. A transaction joins the queues of all its keys in one
// step, so no two can wait for each other.

/** The full names of the keys that a transaction has read and written. */
export interface KeyAccess {
  readonly reads: readonly string[];
  readonly writes: readonly string[];
}

export interface QueuePlace {
  /** Undefined if the transaction may go on at once. It never rejects. */
  readonly begins: Promise<unknown> | undefined;
  /** Gives up the place, whether or not it has begun. It may be called again. */
  end(): void;
}

/** The last writer of a key, and the readers after it. A promise resolves when its owner leaves. */
interface Tail {
  writer: Promise<void> | undefined;
  readers: Set<Promise<void>>;
}

export class KeyQueue {
  readonly #tails = new Map<string, Tail>();

  join({ reads, writes }: KeyAccess): QueuePlace {
    const { promise: ended, resolve: finish } = Promise.withResolvers<void>();
    const written = new Set(writes);
    const names = [...new Set([...writes, ...reads])];
    const earlier: Promise<void>[] = [];
    for (const name of names) {
      const tail = this.#tails.get(name) ?? { writer: undefined, readers: new Set() };
      if (tail.writer !== undefined) earlier.push(tail.writer);
      if (written.has(name)) {
        for (const reader of tail.readers) earlier.push(reader);
        this.#tails.set(name, { writer: ended, readers: new Set() });
      } else {
        tail.readers.add(ended);
        this.#tails.set(name, tail);
      }
    }
    const leave = () => {
      for (const name of names) this.#leave(name, ended);
      finish();
    };
    if (earlier.length === 0) return { begins: undefined, end: leave };
    // A transaction that gives up must not let its successors pass its predecessors.
    const begins = Promise.all(earlier);
    return { begins, end: () => void begins.then(leave) };
  }

  #leave(name: string, ended: Promise<void>): void {
    const tail = this.#tails.get(name);
    if (tail === undefined) return;
    if (tail.writer === ended) tail.writer = undefined;
    tail.readers.delete(ended);
    if (tail.writer === undefined && tail.readers.size === 0) this.#tails.delete(name);
  }
}
