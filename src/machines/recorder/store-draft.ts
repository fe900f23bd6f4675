// The draft of a LargeMap: an ordinary `LargeMap` around this class, which stands in for its store.
import { CoxswainError } from '../../errors.ts';
import { copyEntry } from '../values/large-map/entry-codec.ts';
import type { EntryPlace, EntryStore } from '../values/large-map/entry-store.ts';
import type { IndexDefinition } from '../values/large-map/index-options.ts';
import { LargeMap } from '../values/large-map/large-map.ts';
import type { MapIndex } from '../values/large-map/map-index.ts';
import type { MapIndexes } from '../values/large-map/map-indexes.ts';
import { hashOfKey } from '../values/large-map/sequence-index.ts';
import { type ChangeCollector, checkTable, type TableDraft } from './change-collector.ts';
import type { RowChange } from './change-format.ts';
import { GivenRows } from './given-rows.ts';
import type { DefaultsGuard } from './shape-guard.ts';
import { pathOfTable } from './shapes.ts';
import type { StateAccess } from './state-access.ts';

/** What a `LargeMap` and its ranges use of their store. */
type UsedStore = Pick<
  EntryStore,
  'addIndex' | 'clear' | 'delete' | 'digest' | 'dropIndex' | 'find' | 'from' | 'set' | 'size'
>;

const NO_NAMES: readonly string[] = [];

export class StoreDraft implements TableDraft, UsedStore {
  readonly shown: LargeMap<unknown>;
  readonly #given: GivenRows | undefined;
  readonly #access: StateAccess;
  readonly #field: string | null;
  readonly #store: EntryStore;
  readonly #defaults: DefaultsGuard | undefined;
  /** The changes to the entries. */
  readonly #changes: RowChange[] = [];
  /** The indexes before the first call of `addIndex` or `dropIndex`. */
  #oldIndexes: readonly IndexDefinition[] | undefined;
  /** True once an index was handed out. An open range reads its index directly. */
  #isIndexInUse = false;

  constructor(access: StateAccess, field: string | null, store: EntryStore) {
    this.#access = access;
    this.#field = field;
    this.#store = store;
    this.#defaults = access.shape?.defaultsOf(field);
    // A query cannot write, so its deep copies may share the map.
    this.#given = access.lostWrites && new GivenRows(access.lostWrites, field);
    this.shown = LargeMap.around(this as UsedStore as EntryStore, this.#given);
  }

  get size(): number {
    this.#access.checkOpen(this.#field);
    return this.#access.journal.sizeOf(this.#store);
  }

  get digest(): readonly number[] {
    return this.#flushed.digest;
  }

  /** The waiting writes are not in these indexes, so read an index through `indexToRead`. */
  get indexes(): MapIndexes | undefined {
    this.#access.checkOpen(this.#field);
    return this.#store.indexes;
  }

  find(source: Buffer, start: number): EntryPlace | undefined {
    const hash = hashOfKey(source, start);
    this.#access.checkOpen(this.#field, hash);
    this.#access.journal.flushFor(hash);
    return this.#withDefaults(this.#store.find(source, start, hash));
  }

  from(sequence: number): EntryPlace | undefined {
    return this.#withDefaults(this.#flushed.from(sequence));
  }

  set(source: Buffer, start: number): void {
    this.#access.checkWritable(this.#field);
    const filled = this.#defaults?.filler.entry(source, start);
    if (filled !== undefined) return this.set(filled, 0);
    const { indexes } = this;
    for (const name of this.#access.shape?.indexes.pendingUnique(this.#field) ?? NO_NAMES) {
      this.#declaredIndex(name)?.checkChange(source, start, this.#store.find(source, start));
    }
    if (indexes?.hasUnique === true) this.#checkStored(indexes, source, start);
    const entry = copyEntry(source, start);
    if (this.#defaults?.isStoredIn(this.#store) === false)
      this.#checkLacking(this.#defaults, entry);
    this.#write({ kind: 'putEntry', field: this.#field, entry });
  }

  delete(source: Buffer, start: number): boolean {
    this.#access.checkWritable(this.#field);
    if (this.find(source, start) === undefined) return false;
    this.#write({ kind: 'deleteEntry', field: this.#field, entry: copyEntry(source, start) });
    return true;
  }

  clear(): void {
    this.#access.checkWritable(this.#field);
    if (this.size > 0) this.#write({ kind: 'clear', field: this.#field });
  }

  /** Throws while the index that this build declares cannot answer. */
  indexToRead(name: string | null): MapIndex | undefined {
    const index = this.#declaredIndex(name);
    const filled = index && this.#defaults?.filled(index, this.#store);
    return filled instanceof Error ? void this.#access.miss(filled) : (filled ?? index);
  }

  adviceOn(name: string | null): string | undefined {
    return this.#access.shape?.indexes.adviceOn(this.#field, name);
  }

  addIndex(definition: IndexDefinition): boolean {
    return this.#changeIndexes({ kind: 'addIndex', field: this.#field, definition });
  }

  dropIndex(name: string | null): boolean {
    return this.#changeIndexes({ kind: 'dropIndex', field: this.#field, name });
  }

  /**
   * Logs only how the indexes differ in the end, and adds an index after the entries have changed.
   * So no member builds a unique index over duplicates that the command has then removed.
   */
  finish(changes: ChangeCollector): void {
    const field = this.#field;
    changes.claim(field, this.shown);
    if (Object.keys(this.shown).length > 0) checkTable(pathOfTable(field), 'largeMap', this.shown);
    this.#given?.finish(field, this.shown);
    const old = this.#oldIndexes;
    if (old === undefined) {
      for (const change of this.#changes) changes.add(change, true);
      return;
    }
    const now = this.#definitions;
    for (const [name] of without(old, now)) changes.add({ kind: 'dropIndex', field, name }, true);
    for (const change of this.#changes) changes.add(change, true);
    for (const definition of without(now, old)) {
      changes.add({ kind: 'addIndex', field, definition }, true);
    }
  }

  #declaredIndex(name: string | null): MapIndex | undefined {
    const store = this.#flushed;
    const own = this.#access.shape?.indexes.own(this.#field, name, store);
    if (own instanceof Error) return void this.#access.miss(own);
    this.#isIndexInUse = true;
    return own ?? store.indexes?.find(name);
  }

  /** A unique index that this build drops or replaces must not be broken, nor refuse a write. */
  #checkStored(indexes: MapIndexes, source: Buffer, start: number): void {
    const place = this.#flushed.find(source, start);
    try {
      indexes.check(source, start, place?.page.sequenceAt(place.slot));
    } catch (error) {
      if (!(error instanceof CoxswainError) || error.uniqueIndex === undefined) throw error;
      const { code, message, uniqueIndex } = error;
      const guard = this.#access.shape?.indexes;
      this.#access.miss(guard?.outgoing(this.#field, uniqueIndex));
      const advice = guard?.adviceOnUnique(this.#field, uniqueIndex);
      if (advice === undefined) throw error;
      throw new CoxswainError(code, `${message}. ${advice}`, {
        outcome: 'not-applied',
        uniqueIndex,
      });
    }
  }

  /** A unique index does not know the defaults of the rows that still lack them. */
  #checkLacking(defaults: DefaultsGuard, entry: Buffer): void {
    const stored = this.#definitions.flatMap(([name, , isUnique]) => (isUnique ? [name] : []));
    const pending = this.#access.shape?.indexes.pendingUnique(this.#field) ?? NO_NAMES;
    const check = (index: MapIndex | undefined) =>
      this.#access.miss(index && defaults.unchecked(index, entry, this.#store.find(entry, 0)));
    for (const name of stored) check(this.#flushed.indexes?.find(name));
    for (const name of pending) check(this.#declaredIndex(name));
  }

  #withDefaults(place: EntryPlace | undefined): EntryPlace | undefined {
    const defaults = this.#defaults;
    if (defaults === undefined || defaults.isStoredIn(this.#store)) return place;
    return place && { ...place, filler: defaults.filler };
  }

  get #flushed(): EntryStore {
    this.#access.checkOpen(this.#field);
    this.#access.journal.flush();
    return this.#store;
  }

  get #definitions(): readonly IndexDefinition[] {
    return this.#store.indexes?.definitions ?? [];
  }

  #write(change: RowChange): void {
    const access = this.#access;
    access.spend(this.#field, 'entry' in change ? change.entry.length : 1);
    access.oldEntries?.keep(this.#store, change);
    access.beginWrite(this.#field);
    this.#changes.push(change);
    access.journal.write(this.#store, change);
    // The deferred build of a unique index must not find a duplicate that the step has removed.
    if (this.#isIndexInUse || this.#store.indexes?.hasUnique === true) access.journal.flush();
    access.endWrite();
  }

  #changeIndexes(change: RowChange): boolean {
    const access = this.#access;
    access.checkWritable(this.#field);
    const before = this.#definitions;
    this.#oldIndexes ??= before;
    access.beginWrite(this.#field);
    try {
      access.journal.write(this.#store, change);
    } catch (error) {
      if (error instanceof CoxswainError) access.endWrite();
      throw error;
    }
    access.endWrite();
    return this.#definitions.length !== before.length;
  }
}

function without(
  all: readonly IndexDefinition[],
  others: readonly IndexDefinition[],
): readonly IndexDefinition[] {
  const texts = others.map((other) => JSON.stringify(other));
  return all.filter((index) => !texts.includes(JSON.stringify(index)));
}
