// Finds the id of a key by its name: a hash table with linear probing, in one typed array. It holds
// no names. They are compared in the rows.
import type { NameBytes } from './name-bytes.ts';

export const NO_KEY = -1;
/** The words of a slot: the hash of the name, and the id plus 1, or 0 if the slot is empty. */
const [HASH, ID, SLOT_WORDS] = [0, 1, 2];
const MAX_LOAD = 0.75;

/** Compares the name of a key with `name`. Negative if the key comes first. */
export type CompareName = (id: number, name: NameBytes) => number;

export class HashIndex {
  readonly #compare: CompareName;
  #slots = new Int32Array(16 * SLOT_WORDS);
  #size = 0;

  constructor(compare: CompareName) {
    this.#compare = compare;
  }

  /** Returns the id, or NO_KEY. */
  find(name: NameBytes): number {
    const slots = this.#slots;
    for (let at = this.#homeOf(name.hash); ; at = (at + SLOT_WORDS) & (slots.length - 1)) {
      const id = (slots[at + ID] as number) - 1;
      if (id === NO_KEY) return NO_KEY;
      if (slots[at + HASH] === name.hash && this.#compare(id, name) === 0) return id;
    }
  }

  insert(id: number, { hash }: NameBytes): void {
    if (++this.#size * SLOT_WORDS > MAX_LOAD * this.#slots.length) this.#grow();
    this.#occupy(hash, id);
  }

  remove(id: number, { hash }: NameBytes): void {
    let at = this.#homeOf(hash);
    while (this.#idAt(at) !== id) at = this.#after(at);
    this.#slots[at + ID] = 0;
    this.#size--;
    // The gap would end the search for the keys after it, so they are inserted again.
    for (at = this.#after(at); this.#idAt(at) !== NO_KEY; at = this.#after(at)) {
      const other = this.#idAt(at);
      this.#slots[at + ID] = 0;
      this.#occupy(this.#slots[at + HASH] as number, other);
    }
  }

  #homeOf(hash: number): number {
    return (hash * SLOT_WORDS) & (this.#slots.length - 1);
  }

  #after(at: number): number {
    return (at + SLOT_WORDS) & (this.#slots.length - 1);
  }

  #idAt(at: number): number {
    return (this.#slots[at + ID] as number) - 1;
  }

  #occupy(hash: number, id: number): void {
    let at = this.#homeOf(hash);
    while (this.#slots[at + ID] !== 0) at = this.#after(at);
    this.#slots[at + HASH] = hash;
    this.#slots[at + ID] = id + 1;
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Int32Array(2 * old.length);
    for (let at = 0; at < old.length; at += SLOT_WORDS) {
      const id = (old[at + ID] as number) - 1;
      if (id !== NO_KEY) this.#occupy(old[at + HASH] as number, id);
    }
  }
}
