// Lists the ids of keys in the order of their names: a B+ tree of two levels. The leaves hold a few
// hundred ids each, so a new key moves only its neighbours.
import type { CompareName } from './hash-index.ts';
import type { NameBytes } from './name-bytes.ts';

const LEAF_KEYS = 512;

interface Leaf {
  readonly ids: Int32Array;
  count: number;
  /** No name in this leaf is less, except in the first leaf. It saves visiting a row. */
  readonly separator: DataView;
}

export class SortedIndex {
  readonly #compare: CompareName;
  /** Returns a copy of the bytes of a key's name. */
  readonly #copyName: (id: number) => DataView;
  /** In order, and none of them is empty. */
  readonly #leaves: Leaf[] = [];

  constructor(compare: CompareName, copyName: (id: number) => DataView) {
    this.#compare = compare;
    this.#copyName = copyName;
  }

  insert(id: number, name: NameBytes): void {
    const last = this.#leaves.at(-1);
    if (last === undefined || this.#compare(last.ids[last.count - 1] as number, name) < 0) {
      // Restores and initial syncs bring keys in ascending order. Their leaves stay full.
      if (last !== undefined && last.count < LEAF_KEYS - 1) last.ids[last.count++] = id;
      else this.#leaves.push(this.#leafOf([id]));
      return;
    }
    const number = this.#leafNumberOf(name);
    const leaf = this.#leaves[number] as Leaf;
    const at = this.#positionIn(leaf, name);
    leaf.ids.copyWithin(at + 1, at, leaf.count);
    leaf.ids[at] = id;
    if (++leaf.count < LEAF_KEYS) return;
    leaf.count = LEAF_KEYS / 2;
    this.#leaves.splice(number + 1, 0, this.#leafOf(leaf.ids.subarray(leaf.count)));
  }

  remove(name: NameBytes): void {
    const number = this.#leafNumberOf(name);
    const leaf = this.#leaves[number] as Leaf;
    const at = this.#positionIn(leaf, name);
    leaf.ids.copyWithin(at, at + 1, leaf.count);
    if (--leaf.count === 0) this.#leaves.splice(number, 1);
  }

  /** The keys from `name` on, in ascending order. None may be added or removed meanwhile. */
  from(name: NameBytes): Iterable<number> {
    const number = this.#leafNumberOf(name);
    const leaf = this.#leaves[number];
    return leaf === undefined ? [] : this.#idsFrom(number, this.#positionIn(leaf, name));
  }

  /** A copy of all ids, in order. */
  all(): Int32Array {
    const all = new Int32Array(this.#leaves.reduce((sum, { count }) => sum + count, 0));
    let at = 0;
    for (const { count, ids } of this.#leaves) {
      all.set(ids.subarray(0, count), at);
      at += count;
    }
    return all;
  }

  *#idsFrom(first: number, position: number): Generator<number, void, undefined> {
    for (let number = first; number < this.#leaves.length; number++) {
      const leaf = this.#leaves[number] as Leaf;
      const start = number === first ? position : 0;
      for (let at = start; at < leaf.count; at++) yield leaf.ids[at] as number;
    }
  }

  #leafOf(some: ArrayLike<number>): Leaf {
    const ids = new Int32Array(LEAF_KEYS);
    ids.set(some);
    return { ids, count: some.length, separator: this.#copyName(some[0] as number) };
  }

  /** The last leaf that begins at or before `name`, or the first one. */
  #leafNumberOf(name: NameBytes): number {
    let low = 1;
    let high = this.#leaves.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const { separator } = this.#leaves[middle] as Leaf;
      if (name.compare(separator, 0, separator.byteLength) <= 0) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** The position of `name` in a leaf, or where it would be inserted. */
  #positionIn({ count, ids }: Leaf, name: NameBytes): number {
    let low = 0;
    let high = count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compare(ids[middle] as number, name) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
