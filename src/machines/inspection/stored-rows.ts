// Checks the rows of a whole state by its constraints, a slice at a time: for the start of a
// version, and for an operator who looks for rows from before a constraint.
import { inEmptyContext } from '../../host/index.ts';
import { isObject } from '../../lib/check-arguments.ts';
import { clip } from '../../lib/clip.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import type { CheckedRules } from '../definition/check-definition.ts';
import { RuleCheck, textOfRefusal } from '../definition/constraints/rule-check.ts';
import { queryCopy } from '../recorder/copy.ts';
import { readOnly } from '../recorder/index.ts';
import { type Fields, type Shape, tableShapeOf } from '../recorder/shapes.ts';
import { decodeKey } from '../values/large-map/entry-codec.ts';
import type { EntryStore } from '../values/large-map/entry-store.ts';
import { LargeMap } from '../values/large-map/large-map.ts';
import { textOfPath } from '../values/state-path.ts';
import { type DataListPage, type ListRequest, numbersIn } from './effect-pages.ts';
import { valueAt } from './follow-path.ts';

export interface ViolatingRow {
  /** As for a patch, such as `accounts/ann`. */
  readonly path: string;
  readonly constraint: string;
  readonly reason: string;
}

export interface RowSelection {
  /** True for a row whose violation does not count. */
  readonly isExempt?: (field: string | null, key: unknown) => boolean;
  /** By field: the keys of the rows to check. A table without such keys is checked in full. */
  readonly onlyKeys?: ReadonlyMap<string | null, Iterable<unknown> | undefined>;
}

interface ConstrainedRow {
  readonly field: string | null;
  readonly shape: Shape;
  readonly key: unknown;
  readonly value: unknown;
  /** The number of the field among the constraints, and the row's position in that field. */
  readonly place: readonly [table: number, position: number];
}

type PlacedRows = Generator<readonly [position: number, key: unknown, copy: unknown], void>;

const ROWS_PER_SLICE = 256;
const ROWS_PER_PAGE = 5000;
const MAX_NAMED = 10;
const MAX_REASON_LENGTH = 1000;

/** Throws ERR_INVALID_OPTION for a constraint that would never run. */
export function requireConstrainedFields({ constraints }: CheckedRules, state: unknown): void {
  const isTable = tableShapeOf(state) !== undefined;
  for (const field of constraints.keys()) {
    if (isTable !== (field === null)) {
      const form = isTable
        ? 'a schema, a function or a list, since the state is a table'
        : 'an object with the rules for each field, since the state has fields';
      throw invalidArgument(`defineMachine: constraints must be ${form}`);
    }
    if (field === null || Object.hasOwn(state as object, field)) continue;
    throw invalidArgument(
      `defineMachine: constraints.${field} names no field of the state, which has ` +
        `${Object.keys(state as object).join(', ')}. Give an optional field the value undefined. ` +
        'If partsOf brings the rule of a removed field, state constraints, even as {}',
    );
  }
}

/** Yields between slices. Returns a text that names the first violations, if there are any. */
export function* describeViolations(
  rules: CheckedRules,
  state: unknown,
  { isExempt, onlyKeys }: RowSelection = {},
): Generator<undefined, string | undefined, undefined> {
  const check = new RuleCheck(rules, { kind: 'migrate', name: 'migrate' });
  const texts: string[] = [];
  let [checked, count] = [0, 0];
  for (const row of constrainedRows(rules, state, 0, 0, onlyKeys)) {
    const reason = refusalOfStored(check, row, state);
    if (reason !== undefined && !isExempt?.(row.field, row.key) && ++count <= MAX_NAMED) {
      texts.push(textOfRefusal(row.field, row.shape, row.key, reason));
    }
    if (++checked % ROWS_PER_SLICE === 0) yield;
  }
  if (count > MAX_NAMED) texts.push(`and ${count - MAX_NAMED} more rows`);
  return count === 0 ? undefined : texts.join('; ');
}

/** A page ends when `isLate` says so, and may then be empty. */
export function violationPage(
  rules: CheckedRules,
  state: unknown,
  { cursor, limit }: ListRequest,
  isLate: () => boolean,
): DataListPage<ViolatingRow> {
  const [table = 0, position = 0] = numbersIn(cursor, 2);
  const check = new RuleCheck(rules, { kind: 'stored', name: 'stored' });
  const entries: ViolatingRow[] = [];
  let checked = 0;
  for (const row of constrainedRows(rules, state, table, position)) {
    const isOver = entries.length === limit || checked === ROWS_PER_PAGE;
    if (checked++ > 0 && (isOver || isLate())) return { entries, next: row.place.join('.') };
    const reason = refusalOfStored(check, row, state);
    if (reason === undefined) continue;
    entries.push({ path: patchPathOf(row), constraint: row.field ?? 'state', reason });
  }
  return { entries, next: undefined };
}

/** Each row gets a view of its own, since a view keeps the rows that a rule has read. */
function refusalOfStored(
  check: RuleCheck,
  row: ConstrainedRow,
  state: unknown,
): string | undefined {
  const refusalIn = (view: unknown) => check.refusalOfRow(row.field, row, view);
  const reason = inEmptyContext(() => readOnly(state, refusalIn));
  return reason && clip(reason, MAX_REASON_LENGTH);
}

function* constrainedRows(
  rules: CheckedRules,
  state: unknown,
  firstTable: number,
  from: number,
  onlyKeys?: RowSelection['onlyKeys'],
): Generator<ConstrainedRow, void> {
  for (const [table, field] of [...rules.constraints.keys()].entries()) {
    if (table < firstTable || (field !== null && !Object.hasOwn(state as object, field))) continue;
    const stored = field === null ? state : (state as Fields)[field];
    const shape = tableShapeOf(stored) ?? 'record';
    const rows =
      shape === 'record' ? new Map([[field, stored]]) : (stored as Map<unknown, unknown>);
    const read = shape === 'largeMap' ? entriesFrom : plainRowsFrom;
    const keys = onlyKeys?.get(field);
    const placed = keys ? rowsAt(rows, shape, keys) : read(rows, table === firstTable ? from : 0);
    const filler = rules.defaults?.get(field);
    for (const [position, key, row] of placed) {
      const value = filler?.row(row) ?? row;
      yield { field, shape, key, value, place: [table, position] };
    }
  }
}

/** Skips the keys that the table lacks. No cursor refers to these rows, so all positions are 0. */
function* rowsAt(
  table: ReadonlyMap<unknown, unknown>,
  shape: Shape,
  keys: Iterable<unknown>,
): PlacedRows {
  for (const key of keys) {
    const isArray = Array.isArray(table);
    if (isArray ? (key as number) >= table.length : !table.has(key)) continue;
    const row = isArray ? table[key as number] : shape === 'set' ? key : table.get(key);
    yield [0, key, isObject(row) && shape !== 'largeMap' ? queryCopy(row) : row];
  }
}

function* plainRowsFrom(table: ReadonlyMap<unknown, unknown>, from: number): PlacedRows {
  let position = -1;
  for (const entry of table.entries()) {
    if (++position < from) continue;
    const [key, row] = entry;
    yield [position, key, isObject(row) ? queryCopy(row) : row];
  }
}

function* entriesFrom(map: object, from: number): PlacedRows {
  const store = LargeMap.storeOf(map) as EntryStore;
  for (let place = store.from(from); place !== undefined;) {
    const { page, slot } = place;
    const sequence = page.sequenceAt(slot);
    yield [sequence, decodeKey(page.bytes, page.startOf(slot)), valueAt(place)];
    place = store.from(sequence + 1);
  }
}

function patchPathOf({ field, key, shape }: ConstrainedRow): string {
  const parent =
    field === null || shape === 'record' ? '' : { parent: '', key: field, position: 0 };
  return textOfPath({ parent, key: shape === 'array' ? String(key) : key, position: 0 });
}
