// A map whose keys can be read in order (by UTF-16 code unit). The keys are in sorted blocks of a
// few hundred, so a new key moves only its neighbours.

const BLOCK_KEYS = 512;

interface SortedBlock<V> {
  readonly keys: string[];
  /** In key order, so that iterating needs no lookups. */
  readonly values: V[];
}

export class SortedMap<V extends NonNullable<unknown>> {
  /**
   * A hash index, which is faster than searching the blocks. Keys in a long ascending run, such as
   * an initial sync, are only indexed on their first lookup: a large Map is slow to grow.
   */
  readonly #index = new Map<string, V>();
  #size = 0;
  /** The number of consecutive keys that were appended at the end. */
  #appended = 0;
  /** Sorted, and none of them is empty. */
  readonly #blocks: SortedBlock<V>[] = [];
  /**
   * An upper bound for all keys. It saves a lookup for each key that arrives in ascending order.
   */
  #upperBound = '';

  get(key: string): V | undefined {
    if (key > this.#upperBound) return undefined;
    const known = this.#index.get(key);
    if (known !== undefined || this.#index.size === this.#size) return known;
    const { keys, values } = this.#blocks[this.#blockOf(key)] as SortedBlock<V>;
    const place = insertionIndex(keys, key);
    const own = keys[place];
    if (own !== key) return undefined;
    this.#index.set(own, values[place] as V);
    return values[place];
  }

  /** Returns the value of a key. If there is none, it adds the one that `create` returns. */
  getOrAdd(key: string, create: () => V): V {
    const known = this.get(key);
    if (known !== undefined) return known;
    const value = create();
    this.#insert(key, value);
    return value;
  }

  delete(key: string): void {
    if (this.get(key) === undefined) return;
    this.#index.delete(key);
    this.#size--;
    const at = this.#blockOf(key);
    const { keys, values } = this.#blocks[at] as SortedBlock<V>;
    const place = insertionIndex(keys, key);
    keys.splice(place, 1);
    values.splice(place, 1);
    if (keys.length === 0) this.#blocks.splice(at, 1);
  }

  /** The values, in the order of their keys. No key may be added or deleted meanwhile. */
  *values(): Generator<V, void, undefined> {
    for (const { values } of this.#blocks) yield* values;
  }

  /**
   * The entries with keys from `from` on, in ascending order. The map must not change meanwhile.
   */
  *entriesFrom(from: string): Generator<readonly [string, V], void, undefined> {
    const start = this.#blockOf(from);
    for (let number = start; number < this.#blocks.length; number++) {
      const { keys, values } = this.#blocks[number] as SortedBlock<V>;
      const first = number === start ? insertionIndex(keys, from) : 0;
      for (let at = first; at < keys.length; at++) yield [keys[at] ?? '', values[at] as V];
    }
  }

  #insert(key: string, value: V): void {
    const isLast = key > this.#upperBound;
    this.#size++;
    if (isLast) this.#upperBound = key;
    this.#appended = isLast ? this.#appended + 1 : 0;
    if (this.#appended <= BLOCK_KEYS) this.#index.set(key, value);
    const at = isLast ? Math.max(0, this.#blocks.length - 1) : this.#blockOf(key);
    const block = this.#blocks[at];
    if (block === undefined) {
      this.#blocks.push({ keys: [key], values: [value] });
      return;
    }
    const { keys, values } = block;
    const last = keys.at(-1) ?? '';
    if (key > last) {
      keys.push(key);
      values.push(value);
    } else {
      const place = insertionIndex(keys, key);
      keys.splice(place, 0, key);
      values.splice(place, 0, value);
    }
    if (keys.length <= BLOCK_KEYS) return;
    // Keys often arrive in ascending order. Then full blocks stay full.
    const half = key > last ? BLOCK_KEYS : BLOCK_KEYS / 2;
    this.#blocks.splice(at + 1, 0, { keys: keys.splice(half), values: values.splice(half) });
  }

  /** The index of the last block that begins at or before `key`, or of the first block. */
  #blockOf(key: string): number {
    let low = 0;
    let high = this.#blocks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#blocks[middle]?.keys[0] ?? '') <= key) low = middle + 1;
      else high = middle;
    }
    return Math.max(0, low - 1);
  }
}

/** The index of `key` in a sorted list, or where it would be inserted. */
function insertionIndex(keys: readonly string[], key: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((keys[middle] ?? '') < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
