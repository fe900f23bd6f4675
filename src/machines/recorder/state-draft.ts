// The draft of the state. A field that holds a table gives the draft of that table, and any other
// field is a row.
import { isObject, isPlainObject } from '../../lib/check-arguments.ts';
import type { EntryStore } from '../values/large-map/entry-store.ts';
import { LargeMap } from '../values/large-map/large-map.ts';
import { ArrayDraft } from './array-draft.ts';
import type { ChangeCollector, TableDraft } from './change-collector.ts';
import { DraftRow } from './draft-row.ts';
import { FieldTraps } from './draft-traps.ts';
import { DraftRows, KeyedDraft } from './keyed-drafts.ts';
import { ObjectDraft } from './object-draft.ts';
import { type Keyed, KeyedFields, type List } from './overlays.ts';
import { QueriedMap } from './queried-map.ts';
import { type StateUse, USE } from './returned-state.ts';
import { isCollection, isObjectTable, requireSeparate } from './separate-rows.ts';
import { type TableType, tableShapeOf } from './shapes.ts';
import type { StateAccess } from './state-access.ts';
import { StoreDraft } from './store-draft.ts';

/** The uncommitted changes of the state and of its tables, by the object that they lie over. */
export type Overlays = ReadonlyMap<object, Keyed | List>;

/** Their drafts tell `checkOpen` of each read. Any other kind of table counts as read in whole. */
const READ_BY_KEY: readonly TableType[] = ['map', 'set', 'largeMap'];

export function draftOf(access: StateAccess, overlays: Overlays, state: object): TableDraft {
  const shape = tableShapeOf(state);
  if (shape !== undefined) return tableDraft(access, overlays, null, shape, state);
  return new StateDraft(new FieldRows(access, overlays, state), Object.getPrototypeOf(state));
}

function tableDraft(
  access: StateAccess,
  overlays: Overlays,
  field: string | null,
  shape: TableType,
  table: object,
): TableDraft {
  if (!READ_BY_KEY.includes(shape)) access.checkOpen(field);
  if (shape === 'largeMap') {
    return new StoreDraft(access, field, LargeMap.storeOf(table) as EntryStore);
  }
  if (shape === 'map' && access.isQuery) {
    return new QueriedMap(access, field, table as Map<unknown, unknown>);
  }
  const base = overlays.get(table) ?? table;
  if (shape === 'array') return new ArrayDraft(access, field, base as List);
  return new KeyedDraft(access, field, base as Keyed, shape);
}

/** A field whose table was read. */
class TableField extends DraftRow {
  readonly draft: TableDraft;

  constructor(table: object, draft: TableDraft, shown: object = draft.shown) {
    super(table, shown);
    this.draft = draft;
  }
}

class FieldRows extends DraftRows {
  readonly #overlays: Overlays;

  constructor(access: StateAccess, overlays: Overlays, state: object) {
    super(access, null, (overlays.get(state) as Keyed | undefined) ?? new KeyedFields(state));
    this.#overlays = overlays;
  }

  finish(changes: ChangeCollector): void {
    this.finishRows(changes, (row, key) => {
      const field = key as string;
      if (row instanceof TableField) {
        if (row.now === row.draft.shown) return row.draft.finish(changes);
        if (isObject(row.now) && row.draft.finishAs?.(changes, row.now)) return;
      }
      const shape = tableShapeOf(row.now);
      if (shape !== undefined) return changes.addTable(field, shape, row.now as object);
      this.#checkCollection(field, row);
      changes.addRow(null, 'record', field, row);
    });
  }

  /** Throws if the field is declared, and has not been created. */
  checkDeclared(key: string | symbol): void {
    const { access } = this;
    if (access.shape === undefined || typeof key !== 'string' || this.has(key)) return;
    access.miss(access.shape.missingField(key));
  }

  protected override read(key: unknown, stored: object): DraftRow {
    const field = key as string;
    const shape = tableShapeOf(stored);
    if (shape === undefined) return this.#readValue(field, stored);
    return new TableField(stored, tableDraft(this.access, this.#overlays, field, shape, stored));
  }

  /** A collection that is stored with shared objects, as by 0.8.0, may go on sharing them. */
  #checkCollection(field: string, { now, was }: DraftRow): void {
    const { hasObjectTables, shape } = this.access;
    if (!hasObjectTables || !isPlainObject(now)) return;
    if (isPlainObject(was) && !isObjectTable(was)) return;
    if (isCollection(shape?.declaredValueOf(field), now)) requireSeparate(field, now);
  }

  #readValue(field: string, stored: object): DraftRow {
    const { access } = this;
    if (!access.hasObjectTables || !isObjectTable(stored)) {
      access.checkOpen(field);
      return access.read(field, stored);
    }
    const base = (this.#overlays.get(stored) as Keyed | undefined) ?? new KeyedFields(stored);
    const draft = new ObjectDraft(access, field, base, Object.getPrototypeOf(stored));
    return new TableField(stored, draft, access.mode.copiesObjects ? draft.copy() : draft.shown);
  }
}

class StateDraft extends FieldTraps<FieldRows> implements TableDraft {
  readonly #use: StateUse = { isListed: false, isAssigned: false };

  override get(target: object, key: string | symbol): unknown {
    if (key === USE) return this.#use;
    const value = this.rows.get(key);
    if (value !== undefined) return value;
    this.rows.checkDeclared(key);
    return super.get(target, key);
  }

  override set(target: object, key: string | symbol, value: unknown): boolean {
    this.#use.isAssigned = true;
    return super.set(target, key, value);
  }

  override ownKeys(): string[] {
    this.#use.isListed = true;
    return super.ownKeys();
  }

  finish(changes: ChangeCollector): void {
    changes.claim(null, this.shown);
    this.rows.finish(changes);
  }
}
