// The draft of a top-level Map in a query. Each row has one copy, however the query reaches it.
//
// A query changes no key, so the copies of a walk are kept by their position. Listing them by key
// would take most of the time of that walk, and waits until `get` is called.
import { isObject } from '../../lib/check-arguments.ts';
import { queryCopy } from './copy.ts';
import { END } from './draft-iterator.ts';
import { KeyedDraft } from './keyed-drafts.ts';
import type { StateAccess } from './state-access.ts';

export class QueriedMap extends KeyedDraft {
  readonly #map: ReadonlyMap<unknown, unknown>;
  /** The copies of the first rows. */
  readonly #walked: unknown[] = [];
  /** The stored rows behind those. */
  readonly #rows: Iterator<unknown>;
  /** All copies by their keys, and the keys behind the walked rows. */
  #listed: { readonly copies: Map<unknown, unknown>; readonly keys: Iterator<unknown> } | undefined;

  constructor(access: StateAccess, field: string | null, map: ReadonlyMap<unknown, unknown>) {
    super(access, field, map, 'map');
    this.#map = map;
    this.#rows = map.values();
  }

  override get(key: unknown): unknown {
    this.access.checkOpen(this.field, key);
    const stored = this.#map.get(key);
    if (!isObject(stored)) return stored;
    if (this.#listed === undefined) {
      const keys = this.#map.keys();
      const copies = new Map<unknown, unknown>();
      for (const copy of this.#walked) copies.set(keys.next().value, copy);
      this.#listed = { copies, keys };
    }
    const copy = this.#listed.copies.get(key) ?? queryCopy(this.access.filled(this.field, stored));
    this.#listed.copies.set(key, copy);
    return copy;
  }

  override values(): IterableIterator<unknown> {
    this.access.checkOpen(this.field);
    return new RowIterator(this, undefined);
  }

  override entries(): IterableIterator<[unknown, unknown]> {
    this.access.checkOpen(this.field);
    return new RowIterator(this, this.#map.keys());
  }

  /** Returns `END` behind the last row. The rows before this position must have been read. */
  rowAt(position: number): unknown {
    this.access.checkOpen(this.field);
    if (position < this.#walked.length) return this.#walked[position];
    if (position >= this.#map.size) return END;
    let row = this.#rows.next().value;
    if (this.#listed !== undefined) row = this.get(this.#listed.keys.next().value);
    else if (isObject(row)) row = queryCopy(this.access.filled(this.field, row));
    this.#walked.push(row);
    return row;
  }
}

/** With keys, it yields entries. A `DraftIterator` would make the walk take half as long again. */
class RowIterator<T> implements IterableIterator<T> {
  readonly #map: QueriedMap;
  readonly #keys: Iterator<unknown> | undefined;
  #position = 0;

  constructor(map: QueriedMap, keys: Iterator<unknown> | undefined) {
    this.#map = map;
    this.#keys = keys;
  }

  next(): IteratorResult<T> {
    const row = this.#map.rowAt(this.#position++);
    const done = row === END;
    const keys = this.#keys;
    // With a single result, V8 need not allocate that.
    const value = done ? undefined : keys === undefined ? row : [keys.next().value, row];
    return { done, value } as IteratorResult<T>;
  }

  [Symbol.iterator](): this {
    return this;
  }

  static {
    Object.setPrototypeOf(RowIterator.prototype, Iterator.prototype);
  }
}
