// Lists the rows that a transaction has written or deleted, with their old and new values. The rows
// of a field are copied only when a rule asks for that field.
import { isObject } from '../../lib/check-arguments.ts';
import { decodeEntryValue, decodeKey } from '../values/large-map/entry-codec.ts';
import type { EntryStore } from '../values/large-map/entry-store.ts';
import { LargeMap } from '../values/large-map/large-map.ts';
import type { RowChange } from './change-format.ts';
import { queryCopy } from './copy.ts';
import { ABSENT } from './draft-row.ts';
import type { OldEntries } from './old-entries.ts';
import { type Keyed, KeyedFields, type KeyedOverlay, type List, ListOverlay } from './overlays.ts';
import { type Fields, type Shape, setField, tableShapeOf } from './shapes.ts';
import type { StateAccess } from './state-access.ts';
import type { Overlays } from './state-draft.ts';

/** The values are copies. A new row has no `old`, and a deleted row has no `value`. */
export interface WrittenRow {
  readonly key: unknown;
  readonly old?: unknown;
  readonly value?: unknown;
}

/** A field that is no table has the shape `record`, and is one row. */
export interface WrittenTable {
  readonly shape: Shape;
  readonly rows: readonly WrittenRow[];
}

interface OldRows {
  /** Returns a copy, or `ABSENT`. */
  get(key: unknown): unknown;
  keys(): Iterable<unknown>;
}

/** Use it before the changes are applied to the overlays. */
export class WrittenRows {
  /** The changes of each field. A state that is a table has the field null. */
  readonly changes: Map<string | null, RowChange[]> = new Map();
  readonly #state: object;
  readonly #overlays: Overlays;
  readonly #oldEntries: OldEntries;
  readonly #tables = new Map<string | null, WrittenTable>();
  readonly #access: StateAccess;

  constructor(
    state: object,
    overlays: Overlays,
    access: StateAccess,
    changes: readonly RowChange[],
  ) {
    this.#access = access;
    this.#state = state;
    this.#overlays = overlays;
    this.#oldEntries = access.oldEntries as OldEntries;
    const hasFields = tableShapeOf(state) === undefined;
    for (const change of changes) {
      if (change.kind === 'addIndex' || change.kind === 'dropIndex') continue;
      const field = change.field ?? (hasFields && 'key' in change ? (change.key as string) : null);
      const known = this.changes.get(field);
      if (known === undefined) this.changes.set(field, [change]);
      else known.push(change);
    }
  }

  of(field: string | null): WrittenTable {
    let table = this.#tables.get(field);
    if (table === undefined) {
      table = this.#list(field, this.changes.get(field) ?? []);
      this.#tables.set(field, table);
    }
    return table;
  }

  /** True if the field has a new value, or a row of it has. A plain object is one value. */
  hasValues(field: string | null): boolean {
    const isWhole = tableShapeOf(this.#storedIn(field)) === undefined;
    const isValue = ({ field: table, kind }: RowChange) =>
      kind === 'put' || kind === 'putEntry' || (isWhole && table !== null);
    return this.changes.get(field)?.some(isValue) === true;
  }

  /** True if a table replaces a single value, or the reverse. Null and undefined are neither. */
  changesForm(field: string | null): boolean {
    const last = this.changes.get(field)?.findLast((change) => change.field !== field);
    if (last === undefined) return false;
    const stored = this.#storedIn(field) ?? ABSENT;
    if (tableShapeOf(stored) === undefined) return stored !== ABSENT && last.kind === 'create';
    return last.kind === 'put' && last.row !== undefined && last.row !== null;
  }

  #list(field: string | null, changes: readonly RowChange[]): WrittenTable {
    const stored = this.#storedIn(field);
    let shape: Shape = tableShapeOf(stored) ?? 'record';
    const isReplaced = changes.some((change) => change.field !== field);
    if (shape === 'array' && !isReplaced) {
      return { shape, rows: writtenItems(this.#baseOf(stored) as List, changes) };
    }
    if (shape === 'record' && !isReplaced && changes.length > 0) {
      const value = this.#copyOfValue(stored) as Fields;
      for (const change of changes) {
        if (change.kind === 'put') setField(value, change.key as string, copied(change.row));
        else if (change.kind === 'delete') delete value[change.key as string];
      }
      return { shape, rows: [{ key: field, old: this.#copyOfValue(stored), value }] };
    }
    const old = this.#oldRows(field, shape, stored, isReplaced);
    const values = new Map<unknown, unknown>();
    let isEmptied = false;
    for (const change of changes) {
      const { kind } = change;
      if (kind === 'clear' || change.field !== field) {
        isEmptied = true;
        values.clear();
        if (kind === 'create') shape = change.shape;
        else if (kind === 'put') shape = 'record';
      } else if (kind === 'delete') values.set(change.key, ABSENT);
      if (kind === 'put') values.set(change.key, shape === 'set' ? change.key : copied(change.row));
      else if ('entry' in change) values.set(decodeKey(change.entry, 0), valueOfEntry(change));
    }
    const rows: WrittenRow[] = [];
    const oldOf = (key: unknown) => this.#access.filled(field, old.get(key));
    for (const key of isEmptied ? old.keys() : []) {
      if (!values.has(key)) addRow(rows, key, oldOf(key), ABSENT);
    }
    for (const [key, value] of values) addRow(rows, key, oldOf(key), value);
    return { shape, rows };
  }

  #oldRows(field: string | null, shape: Shape, stored: unknown, isWhole: boolean): OldRows {
    if (shape === 'record') {
      const get = (key: unknown) => (key === field ? this.#copyOfValue(stored) : ABSENT);
      return { get, keys: () => [field] };
    }
    if (shape === 'largeMap') {
      const rows = this.#oldEntries.of(LargeMap.storeOf(stored as object) as EntryStore, isWhole);
      return { get: (key) => (rows.has(key) ? rows.get(key) : ABSENT), keys: () => rows.keys() };
    }
    const base = this.#baseOf(stored);
    if ('length' in base) {
      return { get: (key) => itemOf(base, key), keys: () => new Array(base.length).keys() };
    }
    const rowOf = (key: unknown) => (shape === 'set' ? key : copied(base.get?.(key)));
    return {
      get: (key) => (base.has(key) ? rowOf(key) : ABSENT),
      keys: () => ({ [Symbol.iterator]: () => base.keys() }),
    };
  }

  /** Earlier steps of the turn may have changed some keys of a plain object. */
  #copyOfValue(stored: unknown): unknown {
    const overlay = this.#overlays.get(stored as object) as KeyedOverlay | undefined;
    if (overlay === undefined) return copied(stored);
    const copy = Object.create(Object.getPrototypeOf(stored));
    for (const key of overlay.keys()) setField(copy, key as string, copied(overlay.get(key)));
    return copy;
  }

  #storedIn(field: string | null): unknown {
    const state = this.#state;
    if (field === null) return state;
    const fields = (this.#overlays.get(state) as Keyed | undefined) ?? new KeyedFields(state);
    return fields.has(field) ? fields.get?.(field) : ABSENT;
  }

  #baseOf(table: unknown): Keyed | List {
    return this.#overlays.get(table as object) ?? (table as Keyed | List);
  }
}

/** The splices come first. Replaying them moves each old item to the index of its later `put`. */
function writtenItems(base: List, changes: readonly RowChange[]): readonly WrittenRow[] {
  const items = new ListOverlay(base);
  const rows: WrittenRow[] = [];
  for (const change of changes) {
    if (change.kind === 'put')
      addRow(rows, change.key, itemOf(items, change.key), copied(change.row));
    if (change.kind !== 'splice') continue;
    const { at, inserted, removed } = change;
    while (items.length < at + removed) items.set(items.length, ABSENT);
    for (let key = at; key < at + removed; key++) addRow(rows, key, itemOf(items, key), ABSENT);
    items.reshape(at, removed, inserted);
    for (let key = at; key < at + inserted; key++) items.set(key, ABSENT);
  }
  return rows;
}

function addRow(rows: WrittenRow[], key: unknown, old: unknown, value: unknown): void {
  if (value !== ABSENT) rows.push(old === ABSENT ? { key, value } : { key, old, value });
  else if (old !== ABSENT) rows.push({ key, old });
}

function itemOf(items: List, key: unknown): unknown {
  const isIndex = typeof key === 'number' && key >>> 0 === key && key < items.length;
  return isIndex ? copied(items.at(key)) : ABSENT;
}

function valueOfEntry({ entry, kind }: RowChange & { readonly entry: Buffer }): unknown {
  return kind === 'putEntry' ? decodeEntryValue(entry, 0, false) : ABSENT;
}

function copied(row: unknown): unknown {
  return isObject(row) ? queryCopy(row) : row;
}
