// The keys that have gained or lost a version since the last snapshot. The change log cannot tell:
// `prune`, `forget` and `compact` remove versions without a revision.

/** The names of removed keys may take this share of the bytes of all rows, and a little more. */
const MAX_REMOVED_SHARE = 1 / 16;
const MIN_REMOVED_BYTES = 64 * 1024;
/** The names are on the heap, which may be much smaller than the rows, and no quota counts them. */
const MAX_REMOVED_BYTES = 16 * 1024 * 1024;
/** What a string takes besides its characters. */
const STRING_BYTES = 32;

export class ChangedKeys {
  /** One bit for each id. */
  #bits = new Uint32Array(0);
  /** Undefined while nothing is recorded. */
  #removed: string[] | undefined;
  #removedBytes = 0;

  /** The names of removed keys. Undefined if not all changes are known. */
  get removed(): readonly string[] | undefined {
    return this.#removed;
  }

  /** Forgets all changes, and records the following ones. */
  restart(): void {
    this.#bits = new Uint32Array(this.#bits.length);
    this.#removed = [];
    this.#removedBytes = 0;
  }

  /** Records nothing until `restart`, so the next snapshot is whole. */
  stop(): void {
    this.#removed = undefined;
  }

  add(id: number): void {
    if (this.#removed === undefined) return;
    const word = id >>> 5;
    if (word >= this.#bits.length) {
      const longer = new Uint32Array(2 * word + 16);
      longer.set(this.#bits);
      this.#bits = longer;
    }
    this.#bits[word] = (this.#bits[word] as number) | (1 << (id & 31));
  }

  /** Keys that come and go must not fill the heap, so it stops when there are too many names. */
  addRemoved(name: string, rowBytes: number): void {
    this.#removed?.push(name);
    this.#removedBytes += STRING_BYTES + name.length;
    const shareBytes = MIN_REMOVED_BYTES + rowBytes * MAX_REMOVED_SHARE;
    if (this.#removedBytes > Math.min(shareBytes, MAX_REMOVED_BYTES)) this.stop();
  }

  /** The ids at the call, including those of removed keys. Later changes do not show. */
  ids(): Iterable<number> {
    return setBits(this.#bits.slice());
  }
}

function* setBits(words: Uint32Array): Generator<number> {
  for (const [at, word] of words.entries()) {
    for (let left = word; left !== 0; left &= left - 1) {
      yield 32 * at + 31 - Math.clz32(left & -left);
    }
  }
}
