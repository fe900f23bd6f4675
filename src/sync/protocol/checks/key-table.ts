// An open-addressing hash table from key hashes to keys. A sketch only reveals which hashes differ,
// so the site that has the key must look up its name. A `Map` would use three times the memory, and
// block the event loop for a long time whenever it grows.

/** Keys are sharded over this many tables, each of which grows independently. */
const TABLES = 256;
const FIRST_SLOTS = 8;
/** The 32-bit words in a slot: both halves of the hash and of the version, adjacent in memory. */
const WORDS = 4;

export class KeyTable {
  readonly #tables: readonly SmallTable[] = Array.from({ length: TABLES }, () => new SmallTable());
  /** Splits a bigint into words. Bigint operators would allocate several values for each call. */
  readonly #whole = new BigUint64Array(2);
  readonly #entry = new Int32Array(this.#whole.buffer);

  nameOf(hash: bigint): string | undefined {
    return this.#tableOf(hash).nameOf(this.#entry);
  }

  /** Returns the key's previous version. */
  set(hash: bigint, name: string, version: bigint): bigint | undefined {
    this.#whole[1] = version;
    return this.#tableOf(hash).set(this.#entry, name) ? this.#whole[1] : undefined;
  }

  /** Returns the key's last version. */
  delete(hash: bigint): bigint | undefined {
    return this.#tableOf(hash).delete(this.#entry) ? this.#whole[1] : undefined;
  }

  #tableOf(hash: bigint): SmallTable {
    this.#whole[0] = hash;
    return this.#tables[(this.#entry[0] ?? 0) & (TABLES - 1)] as SmallTable;
  }
}

/** One shard, with linear probing. An `entry` holds the words of one slot. */
class SmallTable {
  /** Zeros in a free slot. */
  #words = new Int32Array(FIRST_SLOTS * WORDS);
  /** Undefined for a free slot. */
  #names: (string | undefined)[] = new Array(FIRST_SLOTS).fill(undefined);
  #size = 0;

  nameOf(entry: Int32Array): string | undefined {
    return this.#names[this.#slotOf(entry, 0)];
  }

  /** Returns true if the key was present. Then `entry` has its former version. */
  set(entry: Int32Array, name: string): boolean {
    const slot = this.#slotOf(entry, 0);
    if (!this.#isFree(slot)) {
      this.#swapVersions(slot, entry);
      return true;
    }
    this.#put(slot, entry, 0, name);
    this.#size++;
    if (this.#size * 4 > this.#names.length * 3) this.#grow();
    return false;
  }

  /** Returns true if the key was present. Then `entry` has its version. */
  delete(entry: Int32Array): boolean {
    const mask = this.#names.length - 1;
    let free = this.#slotOf(entry, 0);
    if (this.#isFree(free)) return false;
    this.#swapVersions(free, entry);
    this.#size--;
    // Backward-shift deletion: later keys move up, unless that would pass their home slot.
    for (let slot = (free + 1) & mask; !this.#isFree(slot); slot = (slot + 1) & mask) {
      const own = this.#firstSlotOf(this.#words[slot * WORDS] ?? 0);
      if (((slot - own) & mask) < ((slot - free) & mask)) continue;
      this.#put(free, this.#words, slot * WORDS, this.#names[slot]);
      free = slot;
    }
    this.#names[free] = undefined;
    this.#words.fill(0, free * WORDS, (free + 1) * WORDS);
    return true;
  }

  /** Returns the slot that holds the key of the entry at `at`, or the free slot for it. */
  #slotOf(entries: Int32Array, at: number): number {
    const words = this.#words;
    const mask = this.#names.length - 1;
    const first = entries[at] ?? 0;
    const second = entries[at + 1];
    for (let slot = this.#firstSlotOf(first); ; slot = (slot + 1) & mask) {
      if (words[slot * WORDS] === first && words[slot * WORDS + 1] === second) return slot;
      if (this.#isFree(slot)) return slot;
    }
  }

  /** The names are elsewhere in memory, so they are only read when the words are ambiguous. */
  #isFree(slot: number): boolean {
    return this.#words[slot * WORDS] === 0 && this.#names[slot] === undefined;
  }

  #firstSlotOf(word: number): number {
    // The lowest 8 bits are the same for all keys of this table.
    return (word >>> 8) & (this.#names.length - 1);
  }

  #swapVersions(slot: number, entry: Int32Array): void {
    for (let word = 2; word < WORDS; word++) {
      const before = this.#words[slot * WORDS + word] ?? 0;
      this.#words[slot * WORDS + word] = entry[word] ?? 0;
      entry[word] = before;
    }
  }

  #put(slot: number, entries: Int32Array, at: number, name: string | undefined): void {
    for (let word = 0; word < WORDS; word++) {
      this.#words[slot * WORDS + word] = entries[at + word] ?? 0;
    }
    this.#names[slot] = name;
  }

  #grow(): void {
    const words = this.#words;
    const names = this.#names;
    this.#words = new Int32Array(2 * words.length);
    this.#names = new Array(2 * names.length).fill(undefined);
    for (const [slot, name] of names.entries()) {
      const at = slot * WORDS;
      if (name !== undefined) this.#put(this.#slotOf(words, at), words, at, name);
    }
  }
}
