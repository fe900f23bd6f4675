// A transactional state as it was at one moment, for a walk during which calls go on.
//
// `applyRows` replaces rows, and never changes one in place. So the lists of each table's keys and
// rows are enough, which V8 makes much faster than a copy of a `Map`. Only a patch changes a row in
// place, so a patch must wait until no view is open.
import { isMap, isSet } from 'node:util/types';
import { isDense } from '../../../encoding/msgpackr/index.ts';
import { isObject, isPlainObject } from '../../../lib/check-arguments.ts';
import type { EmbeddedMap, TableView, WalkOptions } from './walk-options.ts';

/** The options for a walk over the state as it is now. `embed` gets each `LargeMap` at once. */
export function viewOfState(state: unknown, options: WalkOptions): WalkOptions {
  const views = new Map<object, TableView>();
  const maps = new Map<object, EmbeddedMap>();
  const top = isPlainObject(state) && !Array.isArray(state) ? viewOfFields(state, 0) : undefined;
  if (top !== undefined) views.set(state as object, top);
  for (const value of top?.rows ?? [state]) {
    if (!isObject(value)) continue;
    const view = viewOfTable(value);
    if (view !== undefined) views.set(value, view);
    const map = view === undefined ? options.embed?.(value) : undefined;
    if (map === undefined) continue;
    const { digest, externalBytes, heapBytes } = map;
    maps.set(value, { digest, externalBytes, heapBytes });
  }
  return { ...options, views, embed: (value) => maps.get(value) };
}

function viewOfTable(value: object): TableView | undefined {
  if (isMap(value)) return { keys: [...value.keys()], rows: [...value.values()], size: value.size };
  if (isSet(value)) return { keys: undefined, rows: [...value], size: value.size };
  if (!Array.isArray(value)) return isPlainObject(value) ? viewOfFields(value, 0) : undefined;
  const size = value.length;
  return isDense(value)
    ? { keys: undefined, rows: value.slice(), size }
    : viewOfFields(value, size);
}

function viewOfFields(owner: object, size: number): TableView {
  const keys = Object.keys(owner);
  return { keys, rows: keys.map((key) => Reflect.get(owner, key)), size };
}
