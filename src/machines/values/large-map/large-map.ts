// The public face of a `LargeMap`: the interface of `Map` over an `EntryStore`.
import type { InspectContext } from 'node:util';
import { shownKey } from '../../../encoding/msgpackr/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { invalidOption, isThenable } from '../../../host/index.ts';
import { BOOLEAN, checkArgument, TEXT } from '../../../lib/check-arguments.ts';
import { viewThrough } from './cloned-draft.ts';
import { decodeEntryValue, decodeKey, encodeEntry, encodeKey } from './entry-codec.ts';
import { type EntryPlace, EntryStore } from './entry-store.ts';
import {
  BY_KEY,
  definitionOf,
  definitionsOf,
  type LargeMapOptions,
  removalsIn,
} from './index-options.ts';
import { IndexRange, type MapRange } from './index-range.ts';
import {
  indexScope,
  isInTransaction,
  observerOf,
  refusedWrite,
  type WriteObserver,
} from './index-scope.ts';
import type { DeclaredIndexes, IndexDeclaration, IndexName } from './index-types.ts';
import { areEqual, endOfUpdate, type OpenUpdate, type WrittenKey } from './open-update.ts';
import type { RangeOptionsWithNulls } from './range-bounds.ts';
import type { RangeCheck } from './range-types.ts';

const INSPECT = Symbol.for('nodejs.util.inspect.custom');
const CONTENTS = Symbol('contents');
/** Comparisons such as `deepStrictEqual` see no private fields, and would find all maps equal. */
const DIGEST: PropertyDescriptor = {
  enumerable: true,
  get(this: LargeMap<unknown>) {
    lastDigested = new WeakRef(this);
    return digestOf(this);
  },
};
/** A clone function reads the digest of a map, and then assigns that digest to its clone. */
let lastDigested: WeakRef<object> | undefined;
/** The store of the map that `around` is creating. Each transaction would waste an empty one. */
let adopted: EntryStore | undefined;

/**
 * A map from strings for the state of a defined machine, for up to millions of entries. It holds
 * its values as bytes outside the heap, and its snapshots and digests make no command wait. It has
 * the methods of `Map` except `getOrInsert` and `getOrInsertComputed`, and iterates in the order of
 * insertion.
 *
 * A value may be whatever `msgpackr` encodes. `set` stores a copy of it, and `get` returns a
 * read-only copy: changing that throws ERR_INVALID_OPTION, as does a key that is not a string.
 *
 * ```ts
 * import { LargeMap } from 'coxswain';
 *
 * const accounts = new LargeMap([['ann', { cents: 500n, tags: ['new'] }]]);
 * accounts.set('bob', { cents: 0n, tags: [] });
 * accounts.update('ann', (account) => account.tags.push('paid'));
 * console.log(accounts.get('ann')?.tags.join()); // new,paid
 * ```
 *
 * With `sorted` or `indexes`, `range` reads entries in order. An index is named after a field of
 * `V`, unless `I` has the names of the indexes, or their declarations.
 *
 * An entry takes its key, its value with the names of its fields, and about 50 bytes. Each index
 * holds another copy of the key and of its fields. Prefer declaring an index in `state` to
 * `addIndex`: above 4,096 entries, the machine's calls wait while such an index is built.
 *
 * @category Defined machines
 */
export class LargeMap<V, I extends DeclaredIndexes = never> implements Iterable<[string, V]> {
  #store = adopted ?? new EntryStore();
  /** The innermost call of `update` whose callback is running. */
  #updating: OpenUpdate | undefined;
  /** Only the drafts of a transactional machine have one. */
  #observer: WriteObserver | undefined;

  static {
    Object.defineProperty(LargeMap.prototype, INSPECT, { value: inspectMap });
    // lodash shares an object whose tag it cannot hide, so a write to a deep copy of the state
    // would be committed. With these setters, lodash makes a read-only clone of a draft.
    Object.defineProperty(LargeMap.prototype, Symbol.toStringTag, {
      set(this: object, value: unknown) {
        if (!(#observer in this) || this.#observer === undefined) return;
        Object.defineProperty(this, Symbol.toStringTag, { value, configurable: true });
      },
    });
    Object.defineProperty(LargeMap.prototype, CONTENTS, {
      set(this: object, value: unknown) {
        Object.defineProperty(this, CONTENTS, { value, enumerable: true });
        const table = lastDigested?.deref();
        if (table !== undefined) viewThrough(this, table, () => digestOf(table) === value);
      },
    });
  }

  constructor(
    entries?: Iterable<readonly [string, V]> | null,
    options?: NoInfer<LargeMapOptions<V, I>>,
  ) {
    Object.defineProperty(this, CONTENTS, DIGEST);
    if (options !== undefined) {
      for (const index of definitionsOf(options)) this.#store.addIndex(index);
      this.#store.removals = removalsIn(options);
    }
    if (entries === undefined || entries === null) return;
    const refuse = (name: string, value: unknown) =>
      invalidOption(`LargeMap: ${name}`, value, 'pairs of a key and a value, as for a Map');
    if (typeof entries[Symbol.iterator] !== 'function') throw refuse('entries', entries);
    for (const pair of entries) {
      if (typeof pair !== 'object' || pair === null) throw refuse('an entry', pair);
      this.set(pair[0], pair[1]);
    }
  }

  /**
   * Undefined for an instance of a subclass, which a restore would not bring back. The name of the
   * class says nothing, because bundlers change it.
   *
   * @internal
   */
  static storeOf(value: object): EntryStore | undefined {
    const isExact = Object.getPrototypeOf(value) === LargeMap.prototype;
    return isExact && #store in value ? value.#store : undefined;
  }

  /** @internal */
  static around(store: EntryStore, observer?: WriteObserver): LargeMap<unknown> {
    adopted = store;
    try {
      const map = new LargeMap<unknown>();
      map.#observer = observer;
      return map;
    } finally {
      adopted = undefined;
    }
  }

  /** The number of entries. */
  get size(): number {
    return this.#store.size;
  }

  get [Symbol.toStringTag](): string {
    return 'LargeMap';
  }

  /** Returns true if the key exists. It decodes no value. */
  has(key: string): boolean {
    return this.#find(key) !== undefined;
  }

  /** Returns a read-only copy of the value, or undefined. */
  get(key: string): V | undefined {
    const place = this.#find(key);
    return place && (valueAt(place) as V);
  }

  /**
   * Stores a copy of the value. A key that exists keeps its place in the order. Throws
   * ERR_COMMAND_ENCODING if a part of the value cannot be saved, and ERR_CONDITION if it breaks a
   * unique index. The map is then unchanged.
   */
  set(key: string, value: V): this {
    if (this.#updating === undefined) this.#put(key, value);
    else this.#setInUpdate(key, value, false);
    // `update` stores its object again when the callback returns.
    if (!this.#isUpdating(key)) this.#activeObserver?.wasSet(key, value);
    return this;
  }

  /**
   * Lets `change` modify an object in place, at any depth, and stores the result unless `change`
   * throws. Returns false if the key does not exist. The result of `change` is never stored, so a
   * step of a strict machine fails if that result is an object and no part of the value, or if
   * `change` returns a new number or text and assigns nothing.
   *
   * If `change` writes or deletes the same key through the map, that write stays. If it also
   * modifies its object, `update` throws ERR_CONDITION and leaves the entry as it was. A strict
   * machine refuses every `set` or `update` of the same key inside `change`.
   */
  update(key: string, change: (value: V & object) => unknown): boolean {
    checkFunction('update: change', change);
    const place = this.#find(keyToWrite(key));
    if (place === undefined) return false;
    const value = valueAt(place, false);
    if (typeof value !== 'object' || value === null) {
      const accepted = 'an object, which is changed in place; replace other values with set';
      throw refusedWrite(invalidOption('LargeMap: update: the value', value, accepted));
    }
    const update: OpenUpdate = { key, draft: value, outer: this.#updating, written: undefined };
    const observer = this.#activeObserver;
    let result: unknown;
    this.#updating = update;
    try {
      const run = change as (row: object) => unknown;
      result = observer?.runUpdate ? observer.runUpdate(update, run) : run(value);
    } finally {
      this.#updating = update.outer;
    }
    if (isThenable(result)) {
      // An unhandled rejection would end the process of every member.
      Promise.resolve(result).catch(() => undefined);
      throw refusedWrite(
        invalidOption('LargeMap: update: change', change, 'a synchronous function'),
      );
    }
    if (update.written !== undefined && !this.#storesDraft(update, update.written)) return true;
    if (update.written === undefined && typeof result === 'object') {
      observer?.checkResult(key, value, result);
    }
    if (this.#updating !== undefined) this.#setInUpdate(key, value, true);
    else if (observer === undefined) this.set(key, value as V);
    else {
      // An update must not hide that the object of an earlier `set` has changed.
      this.#put(key, value);
    }
    observer?.wasUpdated?.(key, value);
    return true;
  }

  /** Returns true if the key existed. */
  delete(key: string): boolean {
    if (this.#updating !== undefined) this.#noteWrite(key);
    return this.#store.delete(encodeKey(keyToWrite(key)), 0);
  }

  /** Deletes all entries. */
  clear(): void {
    for (let open = this.#updating; open; open = open.outer) this.#noteWrite(open.key);
    this.#store.clear();
  }

  /** Iterates over the keys. It decodes no value. */
  keys(): MapIterator<string> {
    return iterate(this.#store, keyAt);
  }

  /** Iterates over read-only copies of the values. */
  values(): MapIterator<V> {
    return iterate(this.#store, (place) => valueAt(place) as V);
  }

  /** Iterates over the keys with read-only copies of their values. */
  entries(): MapIterator<[string, V]> {
    return iterate(this.#store, entryAt<V>);
  }

  [Symbol.iterator](): MapIterator<[string, V]> {
    return this.entries();
  }

  /** Calls `visit` for each entry, with a read-only copy of its value. */
  forEach(visit: (value: V, key: string, map: this) => void, thisArg?: unknown): void {
    checkFunction('forEach: visit', visit);
    for (const [key, value] of this) visit.call(thisArg, value, key, this);
  }

  /**
   * Iterates over entries in the order of their keys, or of an index. Entries that are equal in an
   * index are ordered by key. Throws ERR_INVALID_OPTION for an unknown index, for a cursor from
   * another one, and for bounds that are NaN, invalid dates or of different types.
   *
   * ```ts
   * import { LargeMap } from 'coxswain';
   *
   * const users = new LargeMap<{ age: number }>([], { indexes: { age: 'age' } });
   * users.set('ann', { age: 41 }).set('bob', { age: 17 });
   * const adults = users.range({ index: 'age', gte: 18 });
   * for (const [name, { age }] of adults) console.log(name, age); // ann 41
   * ```
   *
   * The order is `false`, `true`, numbers, bigints, dates, strings. Strings compare as with `<`, in
   * every locale. A loop may change or delete its current entry. If an entry's key and indexed
   * fields exceed 2 KiB, its cursor is abridged, and a later page may repeat entries.
   */
  range<W, J extends DeclaredIndexes = I, const O = unknown>(
    this: LargeMap<W, J>,
    options?: O & NoInfer<RangeOptionsWithNulls<IndexName<W, J>> & RangeCheck<W, J, O>>,
  ): MapRange<W> {
    // With `V` in place of `W`, a `LargeMap<Booking>` would no longer be a `LargeMap<unknown>`.
    // Likewise, `J` keeps maps with different indexes assignable to each other.
    return new IndexRange(this.#store, options === undefined ? {} : options, entryAt<W>);
  }

  /**
   * Returns how many entries `range` would read with these options. It decodes no entry. Without
   * options, it returns `size`.
   */
  count<W, J extends DeclaredIndexes = I, const O = unknown>(
    this: LargeMap<W, J>,
    options?: O & NoInfer<RangeOptionsWithNulls<IndexName<W, J>> & RangeCheck<W, J, O>>,
  ): number {
    if (options === undefined && indexScope()?.accepts('plainCounts') !== false) return this.size;
    return new IndexRange(this.#store, options === undefined ? {} : options, entryAt<W>).count();
  }

  /**
   * Adds an index over the entries that exist. Returns false if the map has that index. Throws
   * ERR_INVALID_OPTION if it has another one of this name, and ERR_CONDITION if two entries break a
   * unique one. In `openCluster`, a large index is built in slices after the command has returned,
   * and a duplicate then fails that command.
   */
  addIndex<W, J extends DeclaredIndexes = I>(
    this: LargeMap<W, J>,
    name: NoInfer<IndexName<W, J>>,
    index: NoInfer<IndexDeclaration<W>>,
  ): boolean {
    return this.#store.addIndex(definitionOf(name, index));
  }

  /** Returns true if the index existed. The name may be one that the type no longer has. */
  dropIndex(name: string): boolean {
    checkArgument('LargeMap: dropIndex: name', name, TEXT);
    return this.#store.dropIndex(name);
  }

  /** Changes the option `sorted`. The order by key is built like an index. */
  setSorted(sorted: boolean): void {
    checkArgument('LargeMap: setSorted: sorted', sorted, BOOLEAN);
    if (sorted) this.#store.addIndex(BY_KEY);
    else this.#store.dropIndex(null);
  }

  get #activeObserver(): WriteObserver | undefined {
    return this.#observer ?? observerOf(this);
  }

  #put(key: string, value: unknown): void {
    const entry = entryToStore(key, value);
    if (isInTransaction()) this.#store.indexes?.refuseSkipped(entry);
    this.#store.set(entry, 0);
    this.#store.indexes?.reportSkipped();
  }

  #isUpdating(key: string): boolean {
    for (let open = this.#updating; open; open = open.outer) if (open.key === key) return true;
    return false;
  }

  /** Call it before a write. Returns the running updates of this key. */
  #noteWrite(key: string): readonly OpenUpdate[] {
    const updates: OpenUpdate[] = [];
    for (let open = this.#updating; open !== undefined; open = open.outer) {
      if (open.key !== key) continue;
      const isIndependent = false;
      open.written ??= { original: valueAt(this.#find(key) as EntryPlace, false), isIndependent };
      updates.push(open);
    }
    return updates;
  }

  /** Two updates that each add 1 have equal drafts, so equality only counts for `set`. */
  #setInUpdate(key: string, value: unknown, isUpdate: boolean): void {
    if (this.#isUpdating(key)) this.#activeObserver?.checkNestedWrite?.(key);
    const updates = this.#noteWrite(key);
    this.#put(key, value);
    for (const { draft, written } of updates) {
      const { original } = written as WrittenKey;
      if (areEqual(key, value, isUpdate ? original : draft)) continue;
      (written as WrittenKey).isIndependent = true;
    }
  }

  /** The callback of this update has written its key. Throws ERR_CONDITION. */
  #storesDraft(update: OpenUpdate, written: WrittenKey): boolean {
    const { key } = update;
    const end = endOfUpdate(update, written, !this.has(key));
    if (end === 'store-draft' || indexScope()?.supports('nestedWrites') === false) return true;
    if (end === 'keep-write') return false;
    this.#store.set(encodeEntry(key, written.original), 0);
    const message =
      `LargeMap: update(${shownKey(key)}) has changed its value, and its callback has also ` +
      'written that key through the map. The entry is unchanged. Check for equal keys first, or ' +
      'make the second write after update has returned';
    throw new CoxswainError('ERR_CONDITION', message, { outcome: 'not-applied' });
  }

  #find(key: string): EntryPlace | undefined {
    return this.#store.find(encodeKey(checkKey(key)), 0);
  }
}

function digestOf(map: object): string | undefined {
  return LargeMap.storeOf(map)?.digest.join(' ');
}

function inspectMap(
  this: LargeMap<unknown>,
  depth: number | null,
  options: InspectContext,
  inspect: (value: unknown, options: object) => string,
): string {
  if (depth !== null && depth < 0) return options.stylize('[LargeMap]', 'special');
  const shown = new Map<string, unknown>();
  // Node.js would show each object of a read-only value as a proxy.
  const store = LargeMap.storeOf(this);
  const entries =
    store && iterate(store, (place) => [keyAt(place), valueAt(place, false)] as const);
  for (const [key, value] of entries ?? this) {
    if (shown.size >= (options.maxArrayLength ?? Number.POSITIVE_INFINITY)) break;
    shown.set(key, value);
  }
  const text = inspect(shown, { ...options, depth }).replace(/^[^{]*/, `LargeMap(${this.size}) `);
  const more = this.size - shown.size;
  if (more === 0) return text;
  const separator = shown.size === 0 ? ' ' : text.endsWith('\n}') ? ',\n  ' : ', ';
  return text.replace(/\s*\}$/, `${separator}... ${more} more$&`);
}

function iterate<T>(store: EntryStore, read: (place: EntryPlace) => T): MapIterator<T> {
  function* walk(): Generator<T, undefined> {
    for (let place = store.from(0); place !== undefined;) {
      const sequence = place.page.sequenceAt(place.slot);
      yield read(place);
      place = store.from(sequence + 1);
    }
    return undefined;
  }
  // Leaving a loop early does not end the iterator of a `Map` either.
  return Object.defineProperty(walk(), 'return', { value: undefined });
}

function entryAt<V>(place: EntryPlace): [string, V] {
  return [keyAt(place), valueAt(place) as V];
}

function keyAt({ page, slot }: EntryPlace): string {
  return decodeKey(page.bytes, page.startOf(slot));
}

function valueAt({ filler, page, slot }: EntryPlace, isReadOnly: boolean = true): unknown {
  const filled = filler?.entry(page.bytes, page.startOf(slot));
  if (filled !== undefined) return decodeEntryValue(filled, 0, isReadOnly);
  return decodeEntryValue(page.bytes, page.startOf(slot), isReadOnly);
}

/** Like `LargeMap.storeOf`, but the map may be from another copy of this library. */
export function storeOfAnyCopy(value: object): EntryStore | undefined {
  if (Reflect.get(value, Symbol.toStringTag) !== 'LargeMap') return undefined;
  return (value.constructor as Partial<typeof LargeMap>).storeOf?.(value);
}

function entryToStore(key: string, value: unknown): Buffer {
  try {
    return encodeEntry(checkKey(key), value);
  } catch (error) {
    throw refusedWrite(error);
  }
}

function keyToWrite(key: unknown): string {
  if (typeof key === 'string') return key;
  throw refusedWrite(invalidKey(key));
}

function checkKey(key: unknown): string {
  if (typeof key === 'string') return key;
  throw invalidKey(key);
}

function invalidKey(key: unknown): Error {
  return invalidOption('LargeMap: the key', key, 'a string');
}

function checkFunction(name: string, value: unknown): void {
  if (typeof value !== 'function') throw invalidOption(`LargeMap: ${name}`, value, 'a function');
}
