// The large tables that a version takes over from the version before. `state-outline.ts` explains
// how the source of a version finds them. This file has what every member does with them.
import { frameError } from '../../../lib/bytes.ts';
import { isObject } from '../../../lib/check-arguments.ts';
import {
  type Fields,
  pathOfTable,
  setField,
  shapeOf,
  tableShapeOf,
} from '../../recorder/shapes.ts';
import type { EntryStore } from '../../values/large-map/entry-store.ts';
import { type IndexDefinition, isSameIndex } from '../../values/large-map/index-options.ts';
import { LargeMap, storeOfAnyCopy } from '../../values/large-map/large-map.ts';
import type { PreparedIndex } from '../../values/large-map/prepared-index.ts';

export type KeptTables = readonly (readonly [field: string, earlierField: string])[];
export type DeclaredMaps = readonly (readonly [
  field: string,
  indexes: readonly IndexDefinition[],
])[];

/** A smaller table is copied. */
const MIN_ROWS = 256;

/** The sizes of the tables that are worth keeping, by field. */
export function largeTablesOf(state: unknown): ReadonlyMap<string, number> {
  const sizes = fieldsIn(state).map(([field, value]) => [field, rowCountOf(value)] as const);
  return new Map(sizes.filter(([, rows]) => rows >= MIN_ROWS));
}

/** The indexes in the first state of a version. */
export function declaredMapsOf(state: unknown): DeclaredMaps {
  const maps = fieldsIn(state).map(([field, value]) => [field, indexesOf(value)] as const);
  return maps.filter(([, indexes]) => indexes.length > 0);
}

/** Prepares the declared indexes that large tables lack, and returns one that is not built yet. */
export function unbuiltIndexOf(state: unknown, declared: DeclaredMaps): PreparedIndex | undefined {
  for (const [field, indexes] of declared) {
    const table = (state as Fields)[field];
    const store = isObject(table) ? LargeMap.storeOf(table) : undefined;
    if (store === undefined || store.size < MIN_ROWS) continue;
    const unbuilt = indexes
      .map((each) => store.prepare(each))
      .find((each) => each?.isBuilt === false);
    if (unbuilt !== undefined) return unbuilt;
  }
  return undefined;
}

/**
 * Moves the kept tables from `earlier` into the migrated outline, and gives each the indexes of the
 * empty table that it replaces. The open `IndexScope` gets the builds of those that were not
 * prepared. Both states may be from another copy of this library.
 * Throws ERR_FRAME or ERR_CONDITION.
 */
export function moveTables(earlier: unknown, outline: unknown, kept: KeptTables): void {
  const typeOf = (value: unknown) => (storeIn(value) ? 'largeMap' : tableShapeOf(value));
  for (const [field, earlierField] of kept) {
    const table = (earlier as Fields | undefined)?.[earlierField];
    const empty = (outline as Fields)[field];
    if (typeOf(table) === undefined || typeOf(table) !== typeOf(empty)) {
      const path = pathOfTable(earlierField);
      throw frameError(`the new version keeps the table ${path}, which the earlier state lacks`);
    }
    setField(outline as object, field, table);
    const store = storeIn(table);
    if (store === undefined) continue;
    const wanted = indexesOf(empty);
    for (const old of indexesOf(table)) {
      if (!wanted.some((index) => isSameIndex(index, old))) store.dropIndex(old[0]);
    }
    for (const index of wanted) store.addIndex(index);
    (store as Partial<EntryStore>).discardPrepared?.();
  }
}

/** A state that is itself a table has no fields. */
export function fieldsIn(state: unknown): readonly (readonly [string, unknown])[] {
  return isObject(state) && shapeOf(state) === 'record' ? Object.entries(state) : [];
}

/** 0 for a value that is no table. */
export function rowCountOf(value: unknown): number {
  if (tableShapeOf(value) === undefined) return storeIn(value)?.size ?? 0;
  return Array.isArray(value) ? value.length : (value as ReadonlySet<unknown>).size;
}

export function storeIn(value: unknown): EntryStore | undefined {
  return isObject(value) ? storeOfAnyCopy(value) : undefined;
}

export function indexesOf(value: unknown): readonly IndexDefinition[] {
  return storeIn(value)?.indexes?.definitions ?? [];
}
