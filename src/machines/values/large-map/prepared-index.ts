// An index that one member builds ahead, while commands go on, so that adding it later takes no
// time. A prepared index is no part of the state: no digest or snapshot sees it, and only the
// build that declares it reads it. `PreparedIndexes` shows how to use one.
//
// It has exactly the entries whose sequence numbers are below `#next`, and follows their changes.
import type { CoxswainError } from '../../../errors.ts';
import { decodeKey } from './entry-codec.ts';
import type { IndexDefinition } from './index-options.ts';
import { type IndexedEntries, MapIndex } from './map-index.ts';
import type { Page } from './page.ts';

const ENTRIES_PER_SLICE = 500;
const MAX_EXAMPLES = 1000;
const END = Number.POSITIVE_INFINITY;

export class PreparedIndex {
  readonly index: MapIndex;
  readonly #entries: IndexedEntries;
  /** The sequence numbers of some duplicates. Each is equal to an entry that is not listed. */
  readonly #examples = new Set<number>();
  #duplicates = 0;
  #next = 0;

  constructor(definition: IndexDefinition, entries: IndexedEntries, defaults?: Buffer) {
    this.index = new MapIndex(definition, entries, defaults);
    this.#entries = entries;
  }

  /** Becomes false again if duplicates remain after all examples of them were removed. */
  get isBuilt(): boolean {
    return this.#next === END && (this.#duplicates === 0 || this.#examples.size > 0);
  }

  /** How many entries would have to go before a unique index holds. 0 for any other index. */
  get duplicates(): number {
    return this.#duplicates;
  }

  /** Builds for a few ms. Returns true once the index is built. */
  build(): boolean {
    if (this.#next === END && !this.isBuilt) {
      this.index.clear();
      this.#duplicates = 0;
      this.#next = 0;
    }
    for (let left = ENTRIES_PER_SLICE; left > 0 && this.#next !== END; left--) {
      const { page, slot = 0 } = this.#entries.from(this.#next) ?? {};
      this.#next = page === undefined ? END : page.sequenceAt(slot) + 1;
      if (page !== undefined) this.add(page.bytes, page.startOf(slot), this.#next - 1);
    }
    return this.isBuilt;
  }

  /** For a built index with duplicates: the ERR_CONDITION of `addIndex`, which names two keys. */
  duplicateError(): CoxswainError | undefined {
    const [sequence] = this.#examples;
    const place = sequence === undefined ? undefined : this.#entries.from(sequence);
    if (place === undefined) return undefined;
    const { page, slot } = place;
    const start = page.startOf(slot);
    // The entry must not be found as its own duplicate.
    this.index.remove(page, slot);
    const other = this.index.holderOf(page.bytes, start) as number;
    this.index.add(page.bytes, start, page.sequenceAt(slot));
    return this.index.duplicateError(other, decodeKey(page.bytes, start));
  }

  add(source: Buffer, start: number, sequence: number): void {
    if (sequence >= this.#next) return;
    if (this.#holderOf(source, start) !== undefined) {
      this.#duplicates++;
      if (this.#examples.size < MAX_EXAMPLES) this.#examples.add(sequence);
    }
    this.index.add(source, start, sequence);
  }

  remove(page: Page, slot: number): void {
    const sequence = page.sequenceAt(slot);
    if (sequence >= this.#next) return;
    this.index.remove(page, slot);
    const other = this.#holderOf(page.bytes, page.startOf(slot));
    if (other === undefined) return;
    this.#duplicates--;
    if (!this.#examples.delete(sequence)) this.#examples.delete(other);
  }

  #holderOf(source: Buffer, start: number): number | undefined {
    return this.index.isUnique ? this.index.holderOf(source, start) : undefined;
  }
}
