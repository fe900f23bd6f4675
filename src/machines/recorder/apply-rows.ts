// Applies committed changes to the state, on every member and without user code.
//
// A row is only ever replaced, and never changed in place. So an object that two rows share, or a
// read-only one, does no harm. A plain object in a top-level field changes in place, like a table.
import { frameError } from '../../lib/bytes.ts';
import { isObject } from '../../lib/check-arguments.ts';
import type { EntryStore } from '../values/large-map/entry-store.ts';
import { LargeMap } from '../values/large-map/large-map.ts';
import { ChangeReader, PUT, PUT_ENTRY, type RowChange, SPLICE, TABLE } from './change-format.ts';
import { reshape } from './overlays.ts';
import { type Fields, pathOfTable, setField, shapeOf, type TableType } from './shapes.ts';

/** Applying runs no user code, so one reader is enough. */
const READER = /* @__PURE__ */ new ChangeReader();
const ORDINARY: PropertyDescriptor = { writable: true, enumerable: true, configurable: true };

/**
 * Changes `state` in place. Give it the bytes of a recording, or on the leader its `changes`, which
 * need no decoding. Throws ERR_FRAME for changes that are malformed or do not fit this state,
 * possibly after it has applied the earlier ones.
 */
export function applyRows(state: unknown, changes: Uint8Array | readonly RowChange[]): void {
  if (ArrayBuffer.isView(changes)) applyEncoded(state, changes);
  else for (const change of changes) applyOne(state, change);
}

/** The two most common changes go from the bytes into their table, and create no `RowChange`. */
function applyEncoded(state: unknown, encoded: Uint8Array): void {
  let table = state;
  for (READER.begin(encoded); READER.hasMore;) {
    const kind = READER.kind();
    if (kind === TABLE) {
      READER.table();
      table = READER.field === null ? state : (state as Fields)[READER.field];
    } else if (kind === PUT && table instanceof Map) table.set(READER.value(), READER.value());
    else if (kind === PUT_ENTRY && table instanceof LargeMap) {
      (LargeMap.storeOf(table) as EntryStore).set(READER.bytes, READER.entry(), true);
    } else {
      const change = READER.change(kind);
      if (isRemoval(change) && Array.isArray(table)) removeRuns(state, table, change);
      else applyOne(state, change);
    }
  }
  READER.end();
}

type Splice = RowChange & { readonly kind: 'splice' };

function isRemoval(change: RowChange): change is Splice {
  return change.kind === 'splice' && change.inserted === 0;
}

/** Applies the removals that follow each other, as those of `filter` do, in one pass. */
function removeRuns(state: unknown, items: unknown[], first: Splice): void {
  let [at, gap] = [first.at, first.removed];
  let next: RowChange | undefined;
  while (READER.nextKind === SPLICE) {
    next = READER.change(READER.kind());
    if (!isRemoval(next) || next.at < at || next.at + gap + next.removed > items.length) break;
    for (; at < next.at; at++) items[at] = items[at + gap];
    gap += next.removed;
    next = undefined;
  }
  reshape(items, at, gap, 0);
  if (next !== undefined) applyOne(state, next);
}

function applyOne(state: unknown, change: RowChange): void {
  const table = change.field === null ? state : (state as Fields)[change.field];
  switch (isObject(table) ? shapeOf(table) : undefined) {
    case 'record':
      if (change.field !== null) return changeObject(state as Fields, change.field, change);
      return changeFields(table as Fields, change);
    case 'map':
    case 'set':
      return changeKeyed(table as Map<unknown, unknown> | Set<unknown>, change);
    case 'array':
      return changeArray(table as unknown[], change);
    case 'largeMap':
      return changeStore(LargeMap.storeOf(table as object) as EntryStore, change);
    default:
      throw misfit(change);
  }
}

export function emptyTable(shape: TableType): object {
  if (shape === 'array') return [];
  if (shape === 'largeMap') return new LargeMap();
  return shape === 'map' ? new Map() : new Set();
}

export function changeStore(store: EntryStore, change: RowChange): void {
  // The leader has checked the unique indexes.
  if (change.kind === 'putEntry') store.set(change.entry, 0, true);
  else if (change.kind === 'deleteEntry') store.delete(change.entry, 0);
  else if (change.kind === 'clear') store.clear();
  else if (change.kind === 'addIndex') store.addIndex(change.definition);
  else if (change.kind === 'dropIndex') store.dropIndex(change.name);
  else throw misfit(change);
}

function changeFields(state: Fields, change: RowChange): void {
  if (change.kind === 'put') setField(state, change.key as string, change.row);
  else if (change.kind === 'create') setField(state, change.key, emptyTable(change.shape));
  else if (change.kind === 'delete') delete state[change.key as string];
  else throw misfit(change);
}

/** A migration may have left the object frozen. Snapshots do not keep that, so a copy is equal. */
function changeObject(state: Fields, field: string, change: RowChange): void {
  if (change.kind !== 'put' && change.kind !== 'delete') throw misfit(change);
  const [table, key] = [state[field] as Fields, change.key as string];
  const isLocked = Object.getOwnPropertyDescriptor(table, key)?.configurable === false;
  if (isLocked || !Object.isExtensible(table)) {
    setField(state, field, Object.setPrototypeOf({ ...table }, Object.getPrototypeOf(table)));
  }
  if (change.kind === 'delete') delete (state[field] as Fields)[key];
  else Object.defineProperty(state[field], key, { ...ORDINARY, value: change.row });
}

function changeKeyed(table: Map<unknown, unknown> | Set<unknown>, change: RowChange): void {
  if (change.kind === 'delete') table.delete(change.key);
  else if (change.kind === 'clear') table.clear();
  else if (change.kind !== 'put') throw misfit(change);
  else if ('add' in table) table.add(change.key);
  else table.set(change.key, change.row);
}

function changeArray(items: unknown[], change: RowChange): void {
  if (change.kind === 'put') items[change.key as number] = change.row;
  else if (change.kind === 'splice') reshape(items, change.at, change.removed, change.inserted);
  else throw misfit(change);
}

function misfit({ field, kind }: RowChange): Error {
  return frameError(`the change "${kind}" does not fit ${pathOfTable(field)}`);
}
