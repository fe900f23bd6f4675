// The entries of a secondary index, sorted by term and then by key.
import { SortedMap } from '../state/sorted-map.ts';

/** A key, and one of the terms under which a `KeyIndex` lists it. */
export interface IndexEntry {
  readonly term: string;
  readonly key: string;
}

export class IndexEntries {
  /** The keys that have no entries because of an error. */
  readonly skipped: Map<string, Error> = new Map();
  readonly #sorted = new SortedMap<IndexEntry>();
  /** Entries are removed by this list, because the old value of a key is no longer at hand. */
  readonly #termsOfKey = new Map<string, readonly string[]>();

  set(key: string, terms: readonly string[]): void {
    for (const term of this.#termsOfKey.get(key) ?? []) this.#sorted.delete(sortKey({ term, key }));
    for (const term of terms) {
      const entry = Object.freeze({ term, key });
      this.#sorted.getOrAdd(sortKey(entry), () => entry);
    }
    if (terms.length > 0) this.#termsOfKey.set(key, terms);
    else this.#termsOfKey.delete(key);
    this.skipped.delete(key);
  }

  /** The entries from the term `from` on and after `after`, for as long as their terms fit. */
  select(
    from: string,
    after: IndexEntry | undefined,
    fits: (term: string) => boolean,
    limit: number,
  ): IndexEntry[] {
    const next = after === undefined ? '' : `${sortKey(after)}\0`;
    const [, start = ''] = [sortKey({ term: from, key: '' }), next].sort();
    const found: IndexEntry[] = [];
    for (const [, entry] of this.#sorted.entriesFrom(start)) {
      if (found.length >= limit || !fits(entry.term)) break;
      found.push(entry);
    }
    return found;
  }
}

/** The separator sorts before any character of a term, also before an escaped zero. */
function sortKey({ key, term }: IndexEntry): string {
  return `${term.replaceAll('\0', '\0\x01')}\0\0${key}`;
}
