// Lists the ids of keys in the order of their names: a B+ tree of two levels. The leaves hold a few
// hundred ids each, so a new key moves only its neighbours.
//
// Deleted keys stay in the index for as long as their history does. A list would visit all of them
// each time, so a leaf remembers when it was found to have only deleted keys, and is then skipped.
import type { CompareName } from './hash-index.ts';
import type { NameBytes } from './name-bytes.ts';

const LEAF_KEYS = 512;
const NEVER = Number.POSITIVE_INFINITY;

interface Leaf {
  readonly ids: Int32Array;
  count: number;
  /** No name in this leaf is less, except in the first leaf. It saves visiting a row. */
  readonly separator: DataView;
  /** All keys in this leaf have been deleted since this revision. NEVER if that is not known. */
  deletedSince: number;
}

/** Tells which keys are deleted. */
export interface Deletions {
  isDeleted(id: number): boolean;
  /** The revision of a key's latest version. */
  revisionOf(id: number): number;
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
      if (last !== undefined && last.count < LEAF_KEYS - 1) {
        last.ids[last.count++] = id;
        last.deletedSince = NEVER;
      } else this.#leaves.push(this.#leafOf([id]));
      return;
    }
    const number = this.#leafNumberOf(name);
    const leaf = this.#leaves[number] as Leaf;
    const at = this.#positionIn(leaf, name);
    leaf.ids.copyWithin(at + 1, at, leaf.count);
    leaf.ids[at] = id;
    leaf.deletedSince = NEVER;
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

  /** Must be called when a deleted key gets another version. */
  rewritten(name: NameBytes): void {
    (this.#leaves[this.#leafNumberOf(name)] as Leaf).deletedSince = NEVER;
  }

  /** The keys from `name` on, in ascending order. None may be added or removed meanwhile. */
  from(name: NameBytes): Iterable<number> {
    const number = this.#leafNumberOf(name);
    const leaf = this.#leaves[number];
    return leaf === undefined ? [] : this.#idsFrom(number, this.#positionIn(leaf, name));
  }

  /**
   * Like `from`, without the keys that have been deleted since `revision` or earlier. Undefined
   * stands for the present. No key may be written meanwhile.
   */
  *undeletedFrom(
    name: NameBytes,
    deletions: Deletions,
    revision: number | undefined,
  ): Generator<number, void, undefined> {
    const first = this.#leafNumberOf(name);
    for (let number = first; number < this.#leaves.length; number++) {
      const leaf = this.#leaves[number] as Leaf;
      if (leaf.deletedSince <= (revision ?? Number.MAX_SAFE_INTEGER)) continue;
      const start = number === first ? this.#positionIn(leaf, name) : 0;
      let at = nextUndeleted(leaf, start, deletions, revision);
      if (start === 0 && at === leaf.count) leaf.deletedSince = lastRevisionIn(leaf, deletions);
      for (; at < leaf.count; at = nextUndeleted(leaf, at + 1, deletions, revision)) {
        yield leaf.ids[at] as number;
      }
    }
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
    return {
      ids,
      count: some.length,
      separator: this.#copyName(some[0] as number),
      deletedSince: NEVER,
    };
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

/** Returns the count of the leaf if all keys from `start` on are deleted. */
function nextUndeleted(
  { count, ids }: Leaf,
  start: number,
  deletions: Deletions,
  revision: number | undefined,
): number {
  for (let at = start; at < count; at++) {
    const id = ids[at] as number;
    if (!deletions.isDeleted(id)) return at;
    if (revision !== undefined && deletions.revisionOf(id) > revision) return at;
  }
  return count;
}

function lastRevisionIn({ count, ids }: Leaf, deletions: Deletions): number {
  return ids
    .subarray(0, count)
    .reduce<number>((last, id) => Math.max(last, deletions.revisionOf(id)), 0);
}
