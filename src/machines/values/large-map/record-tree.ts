// A sorted set of byte strings outside the heap: a B+ tree of two levels. A leaf holds its records
// in order and without gaps, so a search reads a few lines of memory, and an insertion moves at
// most a few KiB. Leaves of long records are larger: a split shifts the list of all leaves, so one
// leaf for each record would take quadratic time.
//
// The tree of the keys (`src/kv/state/rows/sorted-index.ts`) holds ids, and reads a row for each
// comparison. Here that would mean finding a page and a field in it, twenty times for each `set`.
import { compareBytes } from './sort-key.ts';

const LEAF_RECORDS = 96;
const LEAF_BYTES = 3072;
/** A leaf with fewer records than this may grow to `LONG_LEAF_BYTES`. */
const LONG_LEAF_RECORDS = 48;
const LONG_LEAF_BYTES = 128 * 1024;
/** What V8 needs for the objects of a leaf, without the characters of its separator. */
const LEAF_HEAP_BYTES = 450;

/** A record, or the place between two records. It is valid until the tree changes. */
export interface TreePlace {
  leaf: number;
  slot: number;
}

export class RecordLeaf {
  bytes: Buffer;
  /** The start of each record, and then the end of the last one. */
  readonly starts: Uint32Array = new Uint32Array(LEAF_RECORDS + 1);
  count = 0;

  constructor(capacity: number) {
    this.bytes = Buffer.allocUnsafeSlow(capacity);
  }

  get length(): number {
    return this.startOf(this.count);
  }

  startOf(slot: number): number {
    return this.starts[slot] as number;
  }

  /** The bytes are valid until the tree changes. */
  recordAt(slot: number): Buffer {
    return this.bytes.subarray(this.startOf(slot), this.startOf(slot + 1));
  }

  /** Returns the first slot whose record is not less than these bytes; or `count`. */
  slotOf(key: Uint8Array, length: number): number {
    const { bytes, starts } = this;
    let low = 0;
    for (let high = this.count; low < high;) {
      const middle = (low + high) >>> 1;
      const start = starts[middle] as number;
      if (compareBytes(bytes, start, starts[middle + 1] as number, key, length) < 0) {
        low = middle + 1;
      } else high = middle;
    }
    return low;
  }

  insert(slot: number, record: Uint8Array, length: number): void {
    const { starts } = this;
    const start = this.startOf(slot);
    const needed = this.length + length;
    if (needed > this.bytes.length) this.resize(capacityFor(needed));
    const { bytes } = this;
    if (slot < this.count) bytes.copyWithin(start + length, start, this.length);
    for (let at = 0; at < length; at++) bytes[start + at] = record[at] as number;
    for (let at = this.count++; at >= slot; at--) starts[at + 1] = (starts[at] as number) + length;
  }

  remove(slot: number): void {
    const { starts } = this;
    const start = this.startOf(slot);
    const length = this.startOf(slot + 1) - start;
    this.bytes.copyWithin(start, start + length, this.length);
    for (let at = slot + 1; at < this.count; at++) starts[at] = (starts[at + 1] as number) - length;
    this.count--;
  }

  /** Moves the records of `other`, from this slot on, to the end of this leaf. */
  take(other: RecordLeaf, slot: number): void {
    const from = other.startOf(slot);
    const shift = this.length - from;
    if (other.length + shift > this.bytes.length) this.resize(other.length + shift);
    other.bytes.copy(this.bytes, this.length, from, other.length);
    for (let at = slot; at < other.count; at++) {
      this.starts[++this.count] = other.startOf(at + 1) + shift;
    }
    other.count = slot;
  }

  resize(capacity: number): void {
    const old = this.bytes;
    this.bytes = Buffer.allocUnsafeSlow(capacity);
    old.copy(this.bytes, 0, 0, this.length);
  }
}

export class RecordTree {
  /** In order, and none of them is empty. */
  leaves: RecordLeaf[] = [];
  /** Rises with each change. */
  version = 0;
  /** For each leaf but the first: its records are not less than this, and earlier ones are. */
  #separators: string[] = [];
  #separatorBytes = 0;
  #capacity = 0;

  get heapBytes(): number {
    return LEAF_HEAP_BYTES * this.leaves.length + this.#separatorBytes;
  }

  get externalBytes(): number {
    return this.#capacity + 4 * LEAF_RECORDS * this.leaves.length;
  }

  /** Returns the place of the first record that is not less than these bytes. */
  seek(key: Uint8Array, length: number): TreePlace {
    const leaf = this.#leafOf(key, length);
    const found = this.leaves[leaf];
    const slot = found?.slotOf(key, length) ?? 0;
    return slot === found?.count ? { leaf: leaf + 1, slot: 0 } : { leaf, slot };
  }

  /** Returns the first record that is not less than these bytes. */
  firstFrom(key: Uint8Array): Buffer | undefined {
    const { leaf, slot } = this.seek(key, key.length);
    return this.leaves[leaf]?.recordAt(slot);
  }

  /** Moves to the next record, or to the previous one. Beyond either end, there is no leaf. */
  step(place: TreePlace, isBackwards: boolean): void {
    if (isBackwards) {
      if (--place.slot < 0) place.slot = (this.leaves[--place.leaf]?.count ?? 0) - 1;
    } else if (++place.slot === this.leaves[place.leaf]?.count) {
      place.leaf++;
      place.slot = 0;
    }
  }

  /** The record must be new. */
  insert(record: Uint8Array, length: number): void {
    this.version++;
    if (this.leaves.length === 0) this.#addLeaf(0, new RecordLeaf(0), '');
    const at = this.#leafOf(record, length);
    const leaf = this.leaves[at] as RecordLeaf;
    const slot = leaf.slotOf(record, length);
    this.#capacity -= leaf.bytes.length;
    if (leaf.count === 0 || fitsInLeaf(leaf.count + 1, leaf.length + length)) {
      leaf.insert(slot, record, length);
    } else {
      // Records that come in ascending order leave full leaves behind.
      const isLast = slot === leaf.count && at === this.leaves.length - 1;
      const half = isLast || leaf.count === 1 ? slot : leaf.count >>> 1;
      const right = new RecordLeaf(LEAF_BYTES);
      right.take(leaf, half);
      if (slot < half || half === 0) leaf.insert(slot, record, length);
      else right.insert(slot - half, record, length);
      this.#addLeaf(at + 1, right, separatorOf(leaf, right));
    }
    this.#capacity += leaf.bytes.length;
  }

  /** The record must exist. */
  remove(record: Uint8Array, length: number): void {
    this.version++;
    const at = this.#leafOf(record, length);
    const leaf = this.leaves[at] as RecordLeaf;
    leaf.remove(leaf.slotOf(record, length));
    if (leaf.count === 0) return this.#removeLeaf(at);
    if (4 * leaf.length > leaf.bytes.length) return;
    const before = this.leaves[at - 1];
    const isMerged =
      before !== undefined &&
      fitsInLeaf(2 * (before.count + leaf.count), 2 * (before.length + leaf.length));
    const kept = isMerged ? before : leaf;
    this.#capacity -= kept.bytes.length;
    if (isMerged) before.take(leaf, 0);
    else leaf.resize(2 * leaf.length);
    this.#capacity += kept.bytes.length;
    if (isMerged) this.#removeLeaf(at);
  }

  clear(): void {
    this.version++;
    this.leaves = [];
    this.#separators = [];
    this.#separatorBytes = 0;
    this.#capacity = 0;
  }

  #addLeaf(at: number, leaf: RecordLeaf, separator: string): void {
    this.leaves.splice(at, 0, leaf);
    this.#separators.splice(at, 0, separator);
    this.#separatorBytes += separator.length;
    this.#capacity += leaf.bytes.length;
  }

  #removeLeaf(at: number): void {
    this.#capacity -= (this.leaves.splice(at, 1)[0] as RecordLeaf).bytes.length;
    this.#separatorBytes -= (this.#separators.splice(at, 1)[0] as string).length;
  }

  /** The last leaf whose separator is not above these bytes, or the first one. */
  #leafOf(key: Uint8Array, length: number): number {
    const separators = this.#separators;
    let low = 1;
    for (let high = separators.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (isAbove(separators[middle] as string, key, length)) high = middle;
      else low = middle + 1;
    }
    return low - 1;
  }
}

function fitsInLeaf(count: number, bytes: number): boolean {
  return (
    count <= LEAF_RECORDS && bytes <= (count <= LONG_LEAF_RECORDS ? LONG_LEAF_BYTES : LEAF_BYTES)
  );
}

function capacityFor(bytes: number): number {
  if (bytes <= LEAF_BYTES) return Math.min(2 * bytes, LEAF_BYTES);
  return Math.max(bytes, Math.min(Math.ceil(1.25 * bytes), LONG_LEAF_BYTES));
}

function isAbove(separator: string, key: Uint8Array, length: number): boolean {
  const common = Math.min(separator.length, length);
  for (let at = 0; at < common; at++) {
    const difference = separator.charCodeAt(at) - (key[at] as number);
    if (difference !== 0) return difference > 0;
  }
  return separator.length > length;
}

/** The shortest start of the first record in `right` that is above all records in `left`. */
function separatorOf(left: RecordLeaf, right: RecordLeaf): string {
  const last = left.startOf(left.count - 1);
  let same = 0;
  while (last + same < left.length && left.bytes[last + same] === right.bytes[same]) same++;
  return right.bytes.toString('latin1', 0, same + 1);
}
