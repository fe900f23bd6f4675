// A map that usually has a few entries. Searching those is faster than creating a `Map`.

const LISTED = 8;

export class SmallMap<K extends string | object, V> {
  size = 0;
  /** The first keys, each followed by its value. */
  readonly #first: (K | V)[] = [];
  #rest: Map<K, V> | undefined;

  get(key: K): V | undefined {
    const first = this.#first;
    for (let at = 0; at < first.length; at += 2) if (first[at] === key) return first[at + 1] as V;
    return this.#rest?.get(key);
  }

  /** The key must be new. */
  add(key: K, value: V): void {
    if (this.size++ < LISTED) this.#first.push(key, value);
    else this.#rest = (this.#rest ?? new Map<K, V>()).set(key, value);
  }
}
