// Applies committed changes to the state, on every member and without user code.
//
// A row is only ever replaced, and never changed in place. So an object that two rows share, or a
// read-only one, does no harm.
import { frameError } from '../../../lib/bytes.ts';
import { isObject } from '../../../lib/check-arguments.ts';
import type { EntryStore } from '../large-map/entry-store.ts';
import { LargeMap } from '../large-map/large-map.ts';
import { decodeChanges, type RowChange } from './change-format.ts';
import { reshape } from './overlays.ts';
import { type Fields, pathOfTable, setField, shapeOf, type TableType } from './shapes.ts';

/**
 * Changes `state` in place. Give it the bytes of a recording, or on the leader its `changes`, which
 * need no decoding. Throws ERR_FRAME for changes that do not fit this state.
 */
export function applyRows(state: unknown, changes: Uint8Array | readonly RowChange[]): void {
  for (const change of ArrayBuffer.isView(changes) ? decodeChanges(changes) : changes) {
    const table = change.field === null ? state : (state as Fields)[change.field];
    if (!isObject(table)) throw misfit(change);
    switch (shapeOf(table)) {
      case 'record':
        changeFields(table as Fields, change);
        break;
      case 'map':
      case 'set':
        changeKeyed(table as Map<unknown, unknown> | Set<unknown>, change);
        break;
      case 'array':
        changeArray(table as unknown[], change);
        break;
      case 'largeMap':
        changeStore(LargeMap.storeOf(table) as EntryStore, change);
        break;
      default:
        throw misfit(change);
    }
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
  if (change.field !== null) throw misfit(change);
  if (change.kind === 'put') setField(state, change.key as string, change.row);
  else if (change.kind === 'create') setField(state, change.key, emptyTable(change.shape));
  else if (change.kind === 'delete') delete state[change.key as string];
  else throw misfit(change);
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
