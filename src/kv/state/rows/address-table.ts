// Maps each key, by its id, to the addresses of its rows. All of it is in two typed arrays, so the
// garbage collector has nothing to visit, and a snapshot can copy it at once.

/** The words of a key: its latest row, the number of its rows, its ring, and 1 if it is deleted. */
const [LATEST, COUNT, RING, DELETED, KEY_WORDS] = [0, 1, 2, 3, 4];
/**
 * A ring buffer holds the older rows of a key. Its words: the capacity, which is a power of two,
 * the id of the key, the position of the oldest row, and the addresses.
 */
const [CAPACITY, OWNER, HEAD, ROWS] = [0, 1, 2, 3];
/** Most keys have one version, and no ring. */
const NO_RING = 0;

export class AddressTable {
  #keys: Uint32Array = new Uint32Array(0);
  #rings: Uint32Array = new Uint32Array(1);
  #idsEnd = 0;
  #ringsEnd = NO_RING + 1;
  readonly #unusedIds: number[] = [];
  /** A free list for each capacity. A free ring has the next one in place of its head. */
  readonly #freeRings = new Map<number, number>();

  /** The number of keys. */
  get size(): number {
    return this.#idsEnd - this.#unusedIds.length;
  }

  /** The id that `add` gives to the next key. The ids of removed keys are reused. */
  get nextId(): number {
    return this.#unusedIds.at(-1) ?? this.#idsEnd;
  }

  latest(id: number): number {
    return this.#keys[id * KEY_WORDS + LATEST] as number;
  }

  count(id: number): number {
    return this.#keys[id * KEY_WORDS + COUNT] as number;
  }

  /** The latest row says so too, but reading that would usually miss the processor's caches. */
  isDeleted(id: number): boolean {
    return this.#keys[id * KEY_WORDS + DELETED] === 1;
  }

  /** The address of a row. The oldest one is at position 0. */
  at(id: number, position: number): number {
    if (position === this.count(id) - 1) return this.latest(id);
    return this.#word(this.#slotOf(id, position));
  }

  set(id: number, position: number, address: number): void {
    if (position === this.count(id) - 1) this.#keys[id * KEY_WORDS + LATEST] = address;
    else this.#rings[this.#slotOf(id, position)] = address;
  }

  /** Adds a key without rows, and returns its id. */
  add(): number {
    const id = this.#unusedIds.pop() ?? this.#idsEnd++;
    this.#keys = withLength(this.#keys, (id + 1) * KEY_WORDS);
    return id;
  }

  /** Appends a row. The one before it moves into the ring. */
  push(id: number, address: number, isDeletion: boolean): void {
    const count = this.count(id);
    if (count > 0) {
      const ring = this.#ringOf(id);
      if (ring === NO_RING || count - 1 === this.#word(ring + CAPACITY)) this.#grow(id, count - 1);
      this.#rings[this.#slotOf(id, count - 1)] = this.latest(id);
    }
    this.#keys[id * KEY_WORDS + LATEST] = address;
    this.#keys[id * KEY_WORDS + COUNT] = count + 1;
    this.#keys[id * KEY_WORDS + DELETED] = isDeletion ? 1 : 0;
  }

  /** Drops the oldest of several rows. */
  shift(id: number): void {
    const ring = this.#ringOf(id);
    this.#rings[ring + HEAD] = (this.#word(ring + HEAD) + 1) & (this.#word(ring + CAPACITY) - 1);
    this.#keys[id * KEY_WORDS + COUNT] = this.count(id) - 1;
    if (this.count(id) === 1) this.#setRing(id, NO_RING);
  }

  /** Removes a key that has one row. */
  remove(id: number): void {
    this.#keys[id * KEY_WORDS + COUNT] = 0;
    this.#unusedIds.push(id);
  }

  /** The keys that have more than one row, in no order. It does not visit the others. */
  withOlderRows(): readonly number[] {
    const ids: number[] = [];
    for (let ring = NO_RING + 1; ring < this.#ringsEnd; ring += ROWS + this.#word(ring)) {
      const id = this.#word(ring + OWNER);
      if (this.#ringOf(id) === ring) ids.push(id);
    }
    return ids;
  }

  /** Returns a copy that can only be read with `count` and `at`. */
  copy(): AddressTable {
    const copy = new AddressTable();
    copy.#keys = this.#keys.slice(0, this.#idsEnd * KEY_WORDS);
    copy.#rings = this.#rings.slice(0, this.#ringsEnd);
    return copy;
  }

  #ringOf(id: number): number {
    return this.#keys[id * KEY_WORDS + RING] as number;
  }

  #word(at: number): number {
    return this.#rings[at] as number;
  }

  #slotOf(id: number, position: number): number {
    const ring = this.#ringOf(id);
    return ring + ROWS + ((this.#word(ring + HEAD) + position) & (this.#word(ring + CAPACITY) - 1));
  }

  /** Moves the `older` rows of a key into a ring of twice the capacity. */
  #grow(id: number, older: number): void {
    const capacity = Math.max(2, 2 * older);
    let ring = this.#freeRings.get(capacity) ?? NO_RING;
    if (ring === NO_RING) {
      ring = this.#ringsEnd;
      this.#ringsEnd += ROWS + capacity;
      this.#rings = withLength(this.#rings, this.#ringsEnd);
    } else this.#freeRings.set(capacity, this.#word(ring + HEAD));
    this.#rings[ring + CAPACITY] = capacity;
    this.#rings[ring + OWNER] = id;
    this.#rings[ring + HEAD] = 0;
    for (let at = 0; at < older; at++) this.#rings[ring + ROWS + at] = this.at(id, at);
    this.#setRing(id, ring);
  }

  #setRing(id: number, ring: number): void {
    const old = this.#ringOf(id);
    this.#keys[id * KEY_WORDS + RING] = ring;
    if (old === NO_RING) return;
    const capacity = this.#word(old + CAPACITY);
    this.#rings[old + HEAD] = this.#freeRings.get(capacity) ?? NO_RING;
    this.#freeRings.set(capacity, old);
  }
}

function withLength(words: Uint32Array, length: number): Uint32Array {
  if (length <= words.length) return words;
  const longer = new Uint32Array(Math.ceil(1.25 * length) + 64);
  longer.set(words);
  return longer;
}
