// What `state` declares, and the top-level fields that a stored state of the same version lacks.
import { isDeepStrictEqual } from 'node:util';
import { isObject, isPlainObject } from '../../../lib/check-arguments.ts';
import { type Fields, pathOfTable, tableShapeOf } from '../../recorder/shapes.ts';
import type { EntryStore } from '../../values/large-map/entry-store.ts';
import { type IndexDefinition, titleOf } from '../../values/large-map/index-options.ts';
import { LargeMap } from '../../values/large-map/large-map.ts';

export interface DeclaredIndex {
  /** The field that holds the map, or null if the state itself is that map. */
  readonly field: string | null;
  readonly index: IndexDefinition;
  /** True if the declaration says `unique: false`. */
  readonly removesUnique: boolean;
  /** How messages name the index. */
  readonly title: string;
}

export interface StateGaps {
  readonly fields: readonly string[];
  /** Undeclared fields with data. Any of them may be a missing field under its former name. */
  readonly suspects: readonly string[];
}

const MAX_NAMED = 8;

export const NO_GAPS: StateGaps = { fields: [], suspects: [] };

/** One result of `state`, in a form that is quick to compare after each entry. */
export class DeclaredState {
  readonly state: unknown;
  /** A field that is declared as undefined is optional, and is not listed. */
  readonly fields: readonly string[];
  readonly indexes: readonly DeclaredIndex[];
  /** The indexes that are declared as null. Only their names count. */
  readonly dropped: readonly DeclaredIndex[];

  /** If `state` is a copy, only the `original` knows what its options remove. */
  constructor(state: unknown, original: unknown = state) {
    this.state = state;
    this.fields = fieldsOnlyIn(state, {});
    const removalsOf = (field: string | null) => storeIn(original, field)?.removals;
    const declare = (field: string | null, index: IndexDefinition) => {
      const removesUnique = removalsOf(field)?.notUnique.includes(index[0] as string) === true;
      return { field, index, removesUnique, title: titleOfIndex(field, index) };
    };
    const places = [null, ...this.fields];
    this.indexes = places.flatMap((field) =>
      indexesIn(state, field).map((index) => declare(field, index)),
    );
    this.dropped = places.flatMap(
      (field) => removalsOf(field)?.dropped.map((name) => declare(field, [name, [], false])) ?? [],
    );
  }

  /** A table that is stored as undefined is missing too. Other fields may have that value. */
  isMissing(stored: unknown, field: string): boolean {
    if (!Object.hasOwn(stored as object, field)) return true;
    return (stored as Fields)[field] === undefined && this.#isTable(field);
  }

  /** Returns `NO_GAPS` itself if there are none. */
  gapsOf(stored: unknown, ignored?: ReadonlySet<string>): StateGaps {
    const isMissing = (field: string) => this.isMissing(stored, field) && !ignored?.has(field);
    const fields = isPlainObject(stored) ? this.fields.filter(isMissing) : [];
    if (fields.length === 0) return NO_GAPS;
    const others = fieldsOnlyIn(stored, this.state);
    // No table is a new name for a counter or a flag.
    const areTables = fields.every((field) => this.#isTable(field));
    const isSuspect = (value: unknown) =>
      hasData(value) && !(areTables && ['number', 'boolean'].includes(typeof value));
    return { fields, suspects: others.filter((each) => isSuspect(valueIn(stored, each))) };
  }

  #isTable(field: string): boolean {
    return tableShapeOf(valueIn(this.state, field)) !== undefined;
  }
}

export function titleOfIndex(field: string | null, [name]: IndexDefinition): string {
  return `${titleOf(name)} on ${pathOfTable(field)}`;
}

export function valueIn(state: unknown, field: string | null): unknown {
  if (field === null) return state;
  return Object.hasOwn(state as object, field) ? (state as Fields)[field] : undefined;
}

export function storeIn(state: unknown, field: string | null): EntryStore | undefined {
  const value = valueIn(state, field);
  return isObject(value) ? LargeMap.storeOf(value) : undefined;
}

export function isSameField(one: unknown, other: unknown, field: string): boolean {
  const print = (state: unknown) => storeIn(state, field)?.digest ?? valueIn(state, field);
  return isDeepStrictEqual(print(one), print(other));
}

export function indexesIn(state: unknown, field: string | null): readonly IndexDefinition[] {
  return storeIn(state, field)?.indexes?.definitions ?? [];
}

/** What the state has under the name of this index. */
export function indexIn(
  state: unknown,
  { field, index }: DeclaredIndex,
): IndexDefinition | undefined {
  return indexesIn(state, field).find(([name]) => name === index[0]);
}

/** The fields that have a value in `one`, and that `other` does not even have as undefined. */
export function fieldsOnlyIn(one: unknown, other: unknown): readonly string[] {
  if (!isPlainObject(one) || !isPlainObject(other)) return [];
  return Object.keys(one).filter((key) => one[key] !== undefined && !Object.hasOwn(other, key));
}

export function pathsOf(fields: readonly string[]): string {
  return fields.slice(0, MAX_NAMED).map(pathOfTable).join(', ');
}

export function hasData(value: unknown): boolean {
  if (tableShapeOf(value) === undefined) return value !== null;
  return (Array.isArray(value) ? value.length : (value as Set<unknown>).size) > 0;
}
