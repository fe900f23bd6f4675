// The indexes that this member builds ahead for one `LargeMap`.
import { type IndexDefinition, isSameIndex, withUnique } from './index-options.ts';
import type { IndexedEntries, MapIndex } from './map-index.ts';
import type { Page } from './page.ts';
import { PreparedIndex } from './prepared-index.ts';

/**
 * To add an index without a pause, each member builds it on the real store, which is not a draft:
 *
 *     while (store.prepare(definition)?.build() === false) await nextTurn();
 *
 * Call `prepare` anew after each wait, because `clear` and `addIndex` retire a prepared index.
 *
 * Afterwards, `store.addIndex(definition)` takes the prepared records in constant time, also in a
 * transaction or a change set. An undo gives the records back. If the index is not built yet, or
 * has duplicates, `addIndex` works as if nothing had been prepared. So no result depends on the
 * preparation. A prepared unique index also serves the same index without `unique`.
 *
 * Call `store.discardPrepared()` once the indexes are no longer expected.
 */
export class PreparedIndexes {
  #all: readonly PreparedIndex[] = [];
  readonly #entries: IndexedEntries;

  constructor(entries: IndexedEntries) {
    this.#entries = entries;
  }

  get heapBytes(): number {
    return this.#all.reduce((sum, { index }) => sum + index.tree.heapBytes, 0);
  }

  get externalBytes(): number {
    return this.#all.reduce((sum, { index }) => sum + index.tree.externalBytes, 0);
  }

  /** Begins the index, unless it has been begun. */
  prepare(definition: IndexDefinition, defaults?: Buffer): PreparedIndex {
    const known = this.#find(definition, defaults);
    if (known !== undefined) return known;
    const begun = new PreparedIndex(definition, this.#entries, defaults);
    this.#all = [...this.#all, begun];
    return begun;
  }

  /** Retires the prepared index, and returns its records if they are complete and valid. */
  take(definition: IndexDefinition): MapIndex | undefined {
    const [, , isUnique] = definition;
    const found = this.#find(definition);
    this.#all = this.#all.filter((other) => other !== found);
    return found?.isBuilt && !(isUnique && found.duplicates > 0) ? found.index : undefined;
  }

  discardFilled(): void {
    this.#all = this.#all.filter(({ index }) => index.defaults === undefined);
  }

  add(source: Buffer, start: number, sequence: number): void {
    for (const prepared of this.#all) prepared.add(source, start, sequence);
  }

  replace(page: Page, slot: number, source: Buffer, start: number): void {
    this.remove(page, slot);
    this.add(source, start, page.sequenceAt(slot));
  }

  remove(page: Page, slot: number): void {
    for (const prepared of this.#all) prepared.remove(page, slot);
  }

  clear(): void {
    // A range may be open.
    for (const { index } of this.#all) index.clear();
    this.#all = [];
  }

  /** Returns a function that undoes the next `take` or `clear`. */
  undoOfList(): () => void {
    const all = this.#all;
    const trees = all.map((prepared) => [prepared, prepared.index.tree] as const);
    return () => {
      for (const [prepared, tree] of trees)
        if (!this.#all.includes(prepared)) prepared.index.tree = tree;
      this.#all = all;
    };
  }

  #find(wanted: IndexDefinition, defaults?: Buffer): PreparedIndex | undefined {
    return this.#all.find(
      ({ index }) =>
        index.defaults === defaults &&
        isSameIndex(index.definition, withUnique(wanted, wanted[2] || index.isUnique)),
    );
  }
}
