// The drafts of a top-level Map and a top-level Set.
import { type ChangeCollector, checkTable, type TableDraft } from './change-collector.ts';
import { DraftIterator, END } from './draft-iterator.ts';
import { ABSENT, DraftRow } from './draft-row.ts';
import { KeyCursor, type Keyed, KeyedOverlay } from './overlays.ts';
import { checkKey } from './refusals.ts';
import { indexIn, pathOfTable, shapeOf } from './shapes.ts';
import { checkShownTable, shownTable } from './shown-table.ts';
import { needsCopy, type StateAccess } from './state-access.ts';

/** Logging a row takes about as many bytes as deleting this many. */
const DELETIONS_PER_ROW = 8;

/** The rows of a Map, a Set, a plain object or the state, as one transaction or query sees them. */
export class DraftRows {
  readonly field: string | null;
  protected readonly access: StateAccess;
  readonly #base: Keyed;
  readonly #overlay: KeyedOverlay;

  constructor(access: StateAccess, field: string | null, base: Keyed) {
    this.access = access;
    this.field = field;
    this.#base = base;
    this.#overlay = new KeyedOverlay(base);
  }

  get size(): number {
    return this.#readable.size;
  }

  has(key: unknown): boolean {
    this.access.checkOpen(this.field, key);
    return this.#overlay.has(key);
  }

  get(key: unknown): unknown {
    this.access.checkOpen(this.field, key);
    const slot = this.#overlay.get(key);
    if (!needsCopy(slot)) return this.#show(slot);
    const row = this.read(key, slot);
    this.#overlay.replace(key, row);
    return this.access.show(row);
  }

  set(key: unknown, value: unknown): void {
    const overlay = this.#writable;
    if (typeof key !== 'string' && typeof key !== 'number') checkKey(pathOfTable(this.field), key);
    const slot = overlay.get(key);
    if (slot instanceof DraftRow) slot.now = value;
    else if (slot !== undefined) overlay.replace(key, new DraftRow(slot, value));
    else overlay.set(key, new DraftRow(overlay.has(key) ? undefined : ABSENT, value));
  }

  delete(key: unknown): boolean {
    return this.#writable.delete(key);
  }

  clear(): void {
    this.#writable.clear();
  }

  iterate<T>(read: (key: unknown) => T): IterableIterator<T> {
    return this.#walk((cursor) => read(cursor.key));
  }

  values(): IterableIterator<unknown> {
    return this.#walk((cursor) => this.#rowAt(cursor));
  }

  entries(): IterableIterator<[unknown, unknown]> {
    return this.#walk((cursor) => [cursor.key, this.#rowAt(cursor)]);
  }

  /** The rows that were read or written. */
  used(): readonly DraftRow[] {
    const rows: DraftRow[] = [];
    this.#overlay.forEachOwn((row) => rows.push(row as DraftRow));
    return rows;
  }

  /** Like `TableDraft.finishAs`, for a table with these entries. */
  finishWith(
    changes: ChangeCollector,
    shape: 'map' | 'set' | 'object',
    table: object,
    entries: readonly (readonly [unknown, unknown])[],
  ): boolean {
    const { field } = this;
    const kept = this.#keptOf(shape, entries);
    const rows = entries.map(([key, now]) => {
      if (!kept.has(key)) return new DraftRow(ABSENT, now);
      const read = this.#overlay.replaced?.get(key) as DraftRow | undefined;
      return read?.with(now) ?? new DraftRow(this.#base.get?.(key), now);
    });
    const saved = rows.filter(({ isChanged }) => !isChanged).length;
    if (saved * DELETIONS_PER_ROW <= this.#base.size - kept.size) return false;
    changes.claim(field, table);
    for (const key of { [Symbol.iterator]: () => this.#base.keys() }) {
      if (!kept.has(key)) changes.add({ kind: 'delete', field, key });
    }
    for (const [at, [key]] of entries.entries()) {
      checkKey(pathOfTable(field), key);
      changes.addRow(field, shape, key, rows[at] as DraftRow);
    }
    return true;
  }

  finishRows(changes: ChangeCollector, finishRow: (row: DraftRow, key: unknown) => void): void {
    const { deleted, isCleared } = this.#overlay;
    const { field } = this;
    if (isCleared) changes.add({ kind: 'clear', field });
    for (const key of deleted ?? []) changes.add({ kind: 'delete', field, key });
    this.#overlay.forEachOwn(finishRow as (row: unknown, key: unknown) => void);
  }

  protected read(_key: unknown, stored: object): DraftRow {
    return this.access.read(this.field, stored);
  }

  protected checkWritable(): void {
    this.access.checkWritable(this.field);
  }

  #walk<T>(read: (cursor: KeyCursor) => T): IterableIterator<T> {
    this.access.checkOpen(this.field);
    const cursor = new KeyCursor();
    return new DraftIterator(() => (this.#readable.advance(cursor) ? read(cursor) : END));
  }

  #rowAt(cursor: KeyCursor): unknown {
    const slot = this.#overlay.getAt(cursor);
    if (!needsCopy(slot)) return this.#show(slot);
    const row = this.read(cursor.key, slot);
    this.#overlay.replaceAt(cursor, row);
    return this.access.show(row);
  }

  #show(slot: unknown): unknown {
    return slot instanceof DraftRow ? this.access.show(slot) : slot;
  }

  /** The stored keys that can keep their places. A key that is put again comes last. */
  #keptOf(shape: string, entries: readonly (readonly [unknown, unknown])[]): ReadonlySet<unknown> {
    const kept = new Set<unknown>();
    const stored = this.#base.keys();
    let isInOrder = true;
    for (const [key] of entries) {
      // An object sorts the keys that are integers.
      const isSorted = shape === 'object' && indexIn(key as string) >= 0;
      if (!isSorted) isInOrder &&= this.#base.has(key) && advanceTo(stored, key);
      if (isSorted ? this.#base.has(key) : isInOrder) kept.add(key);
    }
    return kept;
  }

  get #readable(): KeyedOverlay {
    this.access.checkOpen(this.field);
    return this.#overlay;
  }

  get #writable(): KeyedOverlay {
    this.checkWritable();
    return this.#overlay;
  }
}

export class KeyedDraft extends DraftRows implements TableDraft {
  readonly shown: object;
  readonly #shape: 'map' | 'set';

  constructor(access: StateAccess, field: string | null, base: Keyed, shape: 'map' | 'set') {
    super(access, field, base);
    this.#shape = shape;
    this.shown = access.tables?.of(base, shape, this) ?? shownTable(shape, this);
  }

  finish(changes: ChangeCollector): void {
    changes.claim(this.field, this.shown);
    checkShownTable(this.#shape, this.shown, this.field);
    this.finishRows(changes, (row, key) => changes.addRow(this.field, this.#shape, key, row));
  }

  finishAs(changes: ChangeCollector, next: object): boolean {
    const shape = this.#shape;
    if (shapeOf(next) !== shape) return false;
    checkTable(pathOfTable(this.field), shape, next);
    const entries = Array.from(
      (next as Map<unknown, unknown>).entries(),
      ([key, row]) => [key, shape === 'set' ? undefined : row] as const,
    );
    return this.finishWith(changes, shape, next, entries);
  }
}

function advanceTo(keys: Iterator<unknown>, key: unknown): boolean {
  for (let step = keys.next(); step.done !== true; step = keys.next()) {
    if (Object.is(step.value, key)) return true;
  }
  return false;
}
