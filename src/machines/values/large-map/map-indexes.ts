// The indexes of one `LargeMap`. Its store tells them of each change before it makes it.
import { createHash } from 'node:crypto';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import { type IndexDefinition, isSameIndex, titleOf } from './index-options.ts';
import { indexScope } from './index-scope.ts';
import { type IndexedEntries, MapIndex } from './map-index.ts';
import type { Page } from './page.ts';
import type { PreparedIndexes } from './prepared-indexes.ts';

/** A larger map is indexed after the step. A count of pages would differ between members. */
const MAX_BUILT_AT_ONCE = 4096;
const PAGES_PER_SLICE = 4;
/** What V8 needs for the objects of an index. */
const INDEX_HEAP_BYTES = 700;

export class MapIndexes {
  /** By name, after the order by key. */
  #all: readonly MapIndex[] = [];
  #digest: readonly number[] | undefined;
  readonly #entries: IndexedEntries;

  constructor(entries: IndexedEntries) {
    this.#entries = entries;
  }

  get definitions(): readonly IndexDefinition[] {
    return this.#all.map(({ definition }) => definition);
  }

  get isEmpty(): boolean {
    return this.#all.length === 0;
  }

  get hasUnique(): boolean {
    return this.#all.some(({ isUnique }) => isUnique);
  }

  /** Two words for the definitions, or none. */
  get digest(): readonly number[] {
    if (this.isEmpty) return [];
    if (this.#digest === undefined) {
      const hash = createHash('sha256').update(JSON.stringify(this.definitions)).digest();
      this.#digest = [hash.readInt32BE(0), hash.readInt32BE(4)];
    }
    return this.#digest;
  }

  get heapBytes(): number {
    return this.#all.reduce((sum, { tree }) => sum + INDEX_HEAP_BYTES + tree.heapBytes, 0);
  }

  get externalBytes(): number {
    return this.#all.reduce((sum, { tree }) => sum + tree.externalBytes, 0);
  }

  /** Returns an index that is built. Throws ERR_CONDITION if building it finds a duplicate. */
  find(name: string | null): MapIndex | undefined {
    const index = this.#named(name);
    if (index?.builtPages !== undefined) this.#build(index, Number.POSITIVE_INFINITY);
    return index;
  }

  /**
   * Returns false if the map has this index. Throws ERR_INVALID_OPTION if it has another one of
   * that name, ERR_VERSION_UNSUPPORTED or ERR_CONDITION.
   */
  create(definition: IndexDefinition, prepared?: PreparedIndexes): boolean {
    const [name] = definition;
    const existing = this.#named(name)?.definition;
    if (isSameIndex(existing, definition)) return false;
    if (existing !== undefined) {
      const message = `LargeMap: ${titleOf(name)} exists with other options; call dropIndex first`;
      throw invalidArgument(message);
    }
    const scope = indexScope();
    scope?.admit(`LargeMap: ${titleOf(name)}`);
    const index = new MapIndex(definition, this.#entries);
    this.#list([...this.#all, index].sort(byName));
    const built = prepared?.take(definition);
    if (built !== undefined) {
      index.adopt(built);
      index.skipped.report();
    } else if (scope !== undefined && this.#entries.size > MAX_BUILT_AT_ONCE) {
      scope.defer(() => this.#build(index, PAGES_PER_SLICE));
    } else this.#build(index, Number.POSITIVE_INFINITY);
    return true;
  }

  /** Takes the definitions from a snapshot, while the map is still empty. */
  restore(definitions: readonly IndexDefinition[]): void {
    this.#list(definitions.map((definition) => new MapIndex(definition, this.#entries)));
    for (const index of this.#all) index.build(0);
  }

  drop(name: string | null): boolean {
    const index = this.#named(name);
    if (index === undefined) return false;
    this.#list(this.#all.filter((other) => other !== index));
    index.clear();
    return true;
  }

  /** Throws ERR_CONDITION if the entry in `source` breaks a unique index. `own` is its number. */
  check(source: Buffer, start: number, own: number | undefined): void {
    for (const index of this.#all) {
      if (!index.isUnique) continue;
      if (index.builtPages !== undefined) this.#build(index, Number.POSITIVE_INFINITY);
      index.check(source, start, own);
    }
  }

  add(source: Buffer, start: number, sequence: number): void {
    for (const index of this.#all) if (follows(index)) index.add(source, start, sequence);
  }

  replace(page: Page, slot: number, source: Buffer, start: number): void {
    for (const index of this.#all) if (follows(index)) index.replace(page, slot, source, start);
  }

  remove(page: Page, slot: number): void {
    for (const index of this.#all) if (follows(index)) index.remove(page, slot);
  }

  /** Throws ERR_INVALID_OPTION if an index would leave out this entry by mistake. */
  refuseSkipped(entry: Buffer): void {
    for (const { skipped } of this.#all) skipped.refuse(entry);
  }

  /** Warns of stored entries that an index has left out by mistake. */
  reportSkipped(): void {
    for (const { skipped } of this.#all) skipped.report();
  }

  clear(): void {
    for (const index of this.#all) index.clear();
  }

  /** Returns a function that undoes the next `create`, `drop` or `clear`. */
  undoOfList(): () => void {
    const all = this.#all;
    const trees = all.map(({ builtPages, tree }) => (builtPages === undefined ? tree : undefined));
    return () => {
      // This also ends the deferred build of an index that the undo removes.
      this.clear();
      this.#list(all);
      for (const [at, index] of all.entries()) {
        const tree = trees[at];
        if (tree !== undefined) index.tree = tree;
        index.builtPages = tree === undefined ? 0 : undefined;
      }
    };
  }

  /** Returns true once the index is built. One that has a duplicate is dropped. */
  #build(index: MapIndex, pages: number): boolean {
    try {
      index.build(pages);
    } catch (error) {
      this.drop(index.name);
      throw error;
    }
    index.skipped.report();
    return index.builtPages === undefined;
  }

  #named(name: string | null): MapIndex | undefined {
    return this.#all.find((index) => index.name === name);
  }

  #list(all: readonly MapIndex[]): void {
    this.#all = all;
    this.#digest = undefined;
  }
}

/** An index that is not built yet follows no change, but begins again. */
function follows(index: MapIndex): boolean {
  if (index.builtPages === undefined) return true;
  if (index.builtPages > 0) index.tree.clear();
  index.builtPages = 0;
  return false;
}

function byName({ name: one }: MapIndex, { name: other }: MapIndex): number {
  return one === null || (other !== null && one < other) ? -1 : 1;
}
