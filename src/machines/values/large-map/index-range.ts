// Iterates over the records of an index between two bounds, while the map may change.
import { shownKey } from '../../../encoding/msgpackr/index.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import { refuseMistypedBounds } from './bound-types.ts';
import { decodeKey } from './entry-codec.ts';
import type { EntryPlace, EntryStore } from './entry-store.ts';
import { titleOf } from './index-options.ts';
import { follows } from './index-scope.ts';
import type { MapIndex } from './map-index.ts';
import { boundsOf, checkRange, type RangeOptionsWithNulls } from './range-bounds.ts';
import { cursorOf, type PositionedEntry } from './range-cursor.ts';
import type { RecordLeaf, TreePlace } from './record-tree.ts';
import { compareBytes, SEQUENCE_BYTES } from './sort-key.ts';

/**
 * The result of `LargeMap.range`: an iterator over `[key, value]`.
 *
 * @category Defined machines
 */
export interface MapRange<V> extends IteratorObject<[string, V], undefined> {
  /**
   * The place after the last entry that was read, for the option `cursor`; or undefined if no entry
   * follows. Throws ERR_INVALID_OPTION before the iteration has begun.
   */
  readonly cursor: string | undefined;
}

export class IndexRange<V> extends Iterator<[string, V], undefined> implements MapRange<V> {
  readonly #store: EntryStore;
  readonly #index: MapIndex;
  readonly #read: (place: EntryPlace) => [string, V];
  readonly #options: RangeOptionsWithNulls;
  readonly #lower: Buffer;
  readonly #upper: Buffer;
  readonly #isReverse: boolean;
  /** An old logged command found only the entries that have all fields of the index. */
  readonly #skipsNulls: boolean;
  readonly #givenCursor: string | undefined;
  #left: number;
  /** The next record, while the tree has `#version`. */
  #place: TreePlace | undefined;
  #version = 0;
  /** The last record that was read, without its sequence number. */
  #last: Buffer = Buffer.allocUnsafe(64);
  #lastLength = 0;
  #lastKey = '';
  #lastSequence = -1;
  /** The entries that the loop may have moved ahead of itself, and must not meet again. */
  #moved: Set<number> | undefined;
  #hasBegun = false;

  /** Throws ERR_INVALID_OPTION. */
  constructor(
    store: EntryStore,
    options: RangeOptionsWithNulls,
    read: (place: EntryPlace) => [string, V],
  ) {
    super();
    checkRange(options);
    this.#store = store;
    this.#index = indexOf(store, options.index ?? null);
    const { lower, upper } = boundsOf(store, this.#index, options);
    this.#options = options;
    this.#read = read;
    this.#lower = lower;
    this.#upper = upper;
    this.#isReverse = options.reverse === true;
    this.#skipsNulls = this.#index.fillsLaterFields && !follows('nullFields');
    this.#givenCursor = options.cursor;
    this.#left = options.limit ?? Number.POSITIVE_INFINITY;
  }

  get cursor(): string | undefined {
    if (!this.#hasBegun) throw invalidArgument('LargeMap: range: read the entries before cursor');
    const leaf = this.#find();
    if (leaf === undefined) return undefined;
    if (this.#lastLength === 0 && this.#givenCursor !== undefined) return this.#givenCursor;
    const last = { key: this.#lastKey, position: this.#last.subarray(0, this.#lastLength) };
    return cursorOf(this.#index.definition, last, () => this.#nextIn(leaf), this.#isReverse);
  }

  /** Call it in place of an iteration. It adds up the sizes of the leaves. */
  count(): number {
    if (this.#skipsNulls) return [...this].length;
    const { tree } = this.#index;
    const from = tree.seek(this.#lower, this.#lower.length);
    const to = tree.seek(this.#upper, this.#upper.length);
    let count = from.leaf > to.leaf ? 0 : to.slot - from.slot;
    for (let at = from.leaf; at < to.leaf; at++) count += (tree.leaves[at] as RecordLeaf).count;
    if (count <= 0) refuseMistypedBounds(this.#index, this.#options);
    return Math.min(Math.max(count, 0), this.#left);
  }

  next(): IteratorResult<[string, V], undefined> {
    this.#hasBegun = true;
    const leaf = this.#left > 0 ? this.#find() : undefined;
    if (leaf === undefined) {
      const isEmpty = this.#left > 0 && this.#lastLength === 0;
      if (isEmpty) refuseMistypedBounds(this.#index, this.#options);
      this.#left = 0;
      return { done: true, value: undefined };
    }
    const place = this.#place as TreePlace;
    const start = leaf.startOf(place.slot);
    const length = leaf.startOf(place.slot + 1) - SEQUENCE_BYTES - start;
    if (length >= this.#last.length) this.#last = Buffer.allocUnsafe(2 * length);
    for (let at = 0; at < length; at++) this.#last[at] = leaf.bytes[start + at] as number;
    this.#lastLength = length;
    this.#lastSequence = sequenceIn(leaf, place);
    this.#left--;
    this.#index.tree.step(place, this.#isReverse);
    const value = this.#read(this.#store.from(this.#lastSequence) as EntryPlace);
    this.#lastKey = value[0];
    return { done: false, value };
  }

  /** Returns the entry at `#place`, which is in this leaf. */
  #nextIn(leaf: RecordLeaf): PositionedEntry {
    const place = this.#place as TreePlace;
    const { page, slot } = this.#store.from(sequenceIn(leaf, place)) as EntryPlace;
    const position = leaf.recordAt(place.slot).subarray(0, -SEQUENCE_BYTES);
    return { key: decodeKey(page.bytes, page.startOf(slot)), position };
  }

  /** Moves `#place` to the next record, and returns its leaf. Undefined at the end. */
  #find(): RecordLeaf | undefined {
    const { tree } = this.#index;
    if (this.#place === undefined || this.#version !== tree.version) this.#place = this.#seek();
    const bound = this.#isReverse ? this.#lower : this.#upper;
    for (const place = this.#place; ; tree.step(place, this.#isReverse)) {
      const leaf = tree.leaves[place.leaf];
      if (leaf === undefined) return undefined;
      const end = leaf.startOf(place.slot + 1);
      const order = compareBytes(leaf.bytes, leaf.startOf(place.slot), end, bound, bound.length);
      if (order < 0 === this.#isReverse) return undefined;
      if (!this.#passesOver(leaf, place)) return leaf;
    }
  }

  #passesOver(leaf: RecordLeaf, place: TreePlace): boolean {
    if (this.#moved?.has(sequenceIn(leaf, place)) === true) return true;
    if (!this.#skipsNulls) return false;
    const { page, slot } = this.#store.from(sequenceIn(leaf, place)) as EntryPlace;
    return !this.#index.hasNewFields(page.bytes, page.startOf(slot));
  }

  #seek(): TreePlace {
    const { name, tree } = this.#index;
    let key = this.#isReverse ? this.#upper : this.#lower;
    if (this.#lastLength > 0) {
      // No sequence number begins with this byte, so the search passes the last record.
      this.#last[this.#lastLength] = 0xff;
      key = this.#last.subarray(0, this.#lastLength + (this.#isReverse ? 0 : 1));
      if (name !== null) this.#moved = (this.#moved ?? new Set<number>()).add(this.#lastSequence);
    }
    this.#version = tree.version;
    const place = tree.seek(key, key.length);
    if (this.#isReverse) tree.step(place, true);
    return place;
  }
}

function sequenceIn(leaf: RecordLeaf, { slot }: TreePlace): number {
  return leaf.bytes.readUIntBE(leaf.startOf(slot + 1) - SEQUENCE_BYTES, SEQUENCE_BYTES);
}

/** What only the draft of a map has. */
interface DraftIndexes {
  indexToRead?(name: string | null): MapIndex | undefined;
  adviceOn?(name: string | null): string | undefined;
}

function indexOf(store: EntryStore & DraftIndexes, name: string | null): MapIndex {
  const { indexes } = store;
  const index = store.indexToRead?.(name) ?? indexes?.find(name);
  if (index !== undefined) return index;
  const advice =
    store.adviceOn?.(name) ??
    `A stored map gets it from ${name === null ? 'setSorted' : 'addIndex'} in migrate`;
  if (name === null) {
    throw invalidArgument(`LargeMap: range needs an index, or the option sorted. ${advice}`);
  }
  const names = indexes?.definitions.flatMap(([each]) => (each === null ? [] : shownKey(each)));
  const has = names?.join(', ') || 'none';
  const message = `LargeMap: range: ${titleOf(name)} is unknown; the map has ${has}`;
  throw invalidArgument(`${message}. ${advice}`);
}
