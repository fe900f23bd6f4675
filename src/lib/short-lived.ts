// Keeps objects that live for one call or batch out of V8's old generation. They would stay there,
// with the buffers that they refer to, until the whole heap is collected.

export type Mutable<T> = { -readonly [Field in keyof T]: T[Field] };

/**
 * Returns an empty object. The caller has to fill in every field.
 *
 * V8 watches each object literal in the source that is not empty. If a collection finds nearly all
 * of its first objects alive, as it does in the middle of a batch, later ones are created in the
 * old generation. With a million keys, a first copy then takes half as long again.
 */
export function shortLived<T extends object>(): Mutable<T> {
  return {} as Mutable<T>;
}

/**
 * A `Map` whose entries come and go is replaced by a copy after this many deletions.
 *
 * V8 rebuilds the table of such a map all the time, and links each table to the next one. Once one
 * of them is in the old generation, it keeps all later ones alive, with every entry that they had.
 * A copy ends that chain.
 */
export const DELETIONS_PER_COPY = 512;

/** A map for calls in flight. */
export class ShortLivedMap<K, V> {
  #map = new Map<K, V>();
  #deletions = 0;

  get(key: K): V | undefined {
    return this.#map.get(key);
  }

  set(key: K, value: V): void {
    this.#map.set(key, value);
  }

  delete(key: K): void {
    if (!this.#map.delete(key)) return;
    if (++this.#deletions < DELETIONS_PER_COPY + 4 * this.#map.size) return;
    this.#map = new Map(this.#map);
    this.#deletions = 0;
  }

  /** Returns the entries that it had, in the order of their insertion. */
  clear(): ReadonlyMap<K, V> {
    const entries = this.#map;
    this.#map = new Map();
    return entries;
  }
}
