// Applies the changes of a step to a state, and says which rows had which values before and after.

import { applyRows } from '../recorder/apply-rows.ts';
import { decodeChanges, type RowChange } from '../recorder/change-format.ts';
import { copyOf } from '../recorder/copy.ts';
import { type Fields, shapeOf, tableShapeOf } from '../recorder/shapes.ts';
import { areEqual } from '../values/compare-values.ts';
import { decodeEntryValue, decodeKey } from '../values/large-map/entry-codec.ts';
import { stepsOf, textOfStep } from '../values/state-path.ts';

/** One row before and after a step. */
export interface ChangedRow {
  /** As for a patch, such as `accounts/ann`. */
  readonly path: string;
  /** Absent if the row is new. */
  readonly old?: unknown;
  /** Absent if the row was deleted. */
  readonly value?: unknown;
}

export type PathFilter = (path: string) => boolean;

type ComparedRow = { -readonly [Field in keyof ChangedRow]: ChangedRow[Field] };
type AnyTable = Map<unknown, unknown>;

/** Accepts the paths at, below and above `path`. As in a patch, digits also match a number. */
export function pathFilter(path: string): PathFilter {
  const wanted = stepsOf(path);
  const matches = (step: string, at: number) => {
    const given = wanted[at] ?? step;
    return step === given || step === `~=${given}` || step === `~={"$bigint":"${given}"}`;
  };
  return (other) => other.split('/').every(matches);
}

/** Changes `state` in place, and returns the changed rows that `isWanted` accepts. */
export function applyAndCompare(
  state: unknown,
  encoded: Uint8Array,
  isWanted: PathFilter,
): readonly ChangedRow[] {
  const rows = new RowComparison(isWanted);
  for (const change of decodeChanges(encoded)) {
    noteChange(rows, change.field === null ? state : (state as Fields)[change.field], change);
    applyRows(state, [change]);
  }
  return rows.changed;
}

/** Returns the rows that differ between two states. */
export function compareStates(
  old: unknown,
  state: unknown,
  isWanted: PathFilter,
): readonly ChangedRow[] {
  const rows = new RowComparison(isWanted);
  // The rows of a renamed table live on, and a patch may change them in place.
  for (const [path, row] of rowsOfState(old, state)) {
    rows.remove(path, () => ({ old: copyOf(row, 'row') }));
  }
  for (const [path, row] of rowsOfState(state, old)) rows.put(path, ABSENT, () => row);
  return rows.changed;
}

const ABSENT = (): Pick<ComparedRow, 'old'> => ({});

/** A step may write a row several times. Only its first and its last value count. */
class RowComparison {
  readonly #isWanted: PathFilter;
  readonly #rows: ComparedRow[] = [];
  readonly #byPath = new Map<string, ComparedRow>();

  constructor(isWanted: PathFilter) {
    this.#isWanted = isWanted;
  }

  get changed(): readonly ChangedRow[] {
    return this.#rows.filter((row) =>
      'old' in row ? !('value' in row && areEqual(row.old, row.value)) : 'value' in row,
    );
  }

  /** The state keeps the new row, and a patch may change it in place. So the caller gets a copy. */
  put(path: string, before: () => Pick<ComparedRow, 'old'>, value: () => unknown): void {
    const row = this.#rowAt(path, before);
    if (row !== undefined) row.value = copyOf(value(), 'row');
  }

  remove(path: string, before: () => Pick<ComparedRow, 'old'>): void {
    delete this.#rowAt(path, before)?.value;
  }

  /** The items of an array have moved, so a path no longer names the same row. */
  forgetPaths(): void {
    this.#byPath.clear();
  }

  #rowAt(path: string, before: () => Pick<ComparedRow, 'old'>): ComparedRow | undefined {
    const known = this.#byPath.get(path);
    if (known !== undefined || !this.#isWanted(path)) return known;
    const row = { path, ...before() };
    this.#rows.push(row);
    this.#byPath.set(path, row);
    return row;
  }
}

function noteChange(rows: RowComparison, table: unknown, change: RowChange): void {
  const prefix = change.field === null ? '' : `${stepOf(change.field)}/`;
  const removeAll = (all: Iterable<readonly [string, unknown]>) => {
    for (const [path, old] of all) rows.remove(path, () => ({ old }));
  };
  if (change.kind === 'clear') return removeAll(rowsOfTable(prefix, table));
  if (change.kind === 'splice') {
    const items = (table as unknown[]).slice(change.at, change.at + change.removed);
    removeAll(items.map((item, at) => [`${prefix}${change.at + at}`, item]));
    if (change.removed !== change.inserted) rows.forgetPaths();
    return;
  }
  if (change.kind === 'addIndex' || change.kind === 'dropIndex') return;
  const key = 'entry' in change ? decodeKey(change.entry, 0) : change.key;
  const path = prefix + stepOf(Array.isArray(table) ? String(key) : key);
  let before = () => rowIn(table, key);
  const isField = change.field === null && shapeOf(table as object) === 'record';
  const replaced = isField ? before().old : undefined;
  if (tableShapeOf(replaced) !== undefined) {
    removeAll(rowsOfTable(`${path}/`, replaced));
    before = ABSENT;
  }
  if (change.kind === 'putEntry') {
    rows.put(path, before, () => decodeEntryValue(change.entry, 0, false));
  } else if (change.kind !== 'put') rows.remove(path, before);
  else rows.put(path, before, () => (tableShapeOf(table) === 'set' ? key : change.row));
}

function rowIn(table: unknown, key: unknown): Pick<ComparedRow, 'old'> {
  const shape = tableShapeOf(table);
  if (shape === undefined || shape === 'array') {
    const old = (table as Fields)[key as string];
    // An inserted item is undefined until it is put.
    const exists = shape ? old !== undefined : Object.hasOwn(table as Fields, key as string);
    return exists ? { old } : {};
  }
  if (!(table as AnyTable).has(key)) return {};
  return { old: shape === 'set' ? key : (table as AnyTable).get(key) };
}

/** It leaves out the tables that `other` has kept in the same field. */
function* rowsOfState(state: unknown, other: unknown): Generator<readonly [string, unknown]> {
  if (tableShapeOf(state) !== undefined) return yield* rowsOfTable('', state);
  for (const [field, value] of Object.entries(state ?? {})) {
    if (tableShapeOf(value) === undefined) yield [stepOf(field), value];
    else if (value !== (other as Fields | undefined)?.[field]) {
      yield* rowsOfTable(`${stepOf(field)}/`, value);
    }
  }
}

function* rowsOfTable(prefix: string, table: unknown): Generator<readonly [string, unknown]> {
  for (const [key, row] of (table as AnyTable).entries()) {
    yield [prefix + stepOf(Array.isArray(table) ? String(key) : key), row];
  }
}

function stepOf(key: unknown): string {
  return textOfStep({ parent: '', key, position: 0 });
}
