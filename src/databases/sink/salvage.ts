// Writes whatever can be written of a batch that has failed as a whole.
//
// Only the latest state of each row travels, so the steps by which the source has kept its
// constraints are lost. Rows may then wait for each other in a circle, where no order helps:
//
// - Rows exchange a unique value, or a row with a new key has the unique value of its old self.
//   They are moved out of the way first: deleted if nothing is lost with them, otherwise parked.
// - Rows refer to each other. They are written in one statement if the database can do that, or
//   first without their references.
import type { Row } from '../../contracts/index.ts';
import { keyText, withConstants } from '../shared/steps.ts';
import { type Attempts, divide, isWaiting, regroup } from './attempts.ts';
import type { RowRefusal, TableLink, TableStep } from './dialect.ts';
import { hasReferencedValues, PARKING_ATTEMPTS, type Parking, parkRows } from './parked-values.ts';
import { connectedRows, cyclicColumns, mutualLinks, parentsFirst } from './row-graph.ts';
import type { StoredColumn, TargetTable, WriteMode } from './schema.ts';
import { type SinkWork, wait } from './work.ts';
import { runningTriggers } from './write-mode.ts';

type Refusals<Column extends StoredColumn> = readonly RowRefusal<Column>[];

export interface CarefulWriteContext<Column extends StoredColumn> {
  readonly attempts: Attempts<Column>;
  readonly mode: WriteMode;
  /** The foreign keys that are checked. */
  readonly links: readonly TableLink<Column>[];
}

const KEYS_AT_ONCE = 10_000;

/** Returns the rows that were not written. */
export function* salvage<Column extends StoredColumn>(
  context: CarefulWriteContext<Column>,
  steps: readonly TableStep<Column>[],
): SinkWork<Refusals<Column>> {
  const { attempts, links } = context;
  const planned: TableStep<Column>[] = [];
  for (const step of steps) {
    if (step.type === 'truncate') planned.push(...(yield* truncate(attempts, step, steps)));
    else if (step.type !== 'put') planned.push(step);
    else planned.push({ ...step, rows: parentsFirst(step.table, step.rows, links) });
  }
  // Looking for single rows takes a statement for each, so the remedies are first tried on whole
  // steps. That also moves rows that block no other row, which a trigger would notice.
  function* wholeSteps(): SinkWork<boolean> {
    return (yield* untangle({ ...context, attempts: attempts.coarse() }, planned)).length === 0;
  }
  const hasTriggers = planned.some(({ table }) => runningTriggers(table, context.mode).length > 0);
  if (!hasTriggers && (yield* attempts.writer.atomically(wholeSteps()))) return [];
  return yield* untangle(context, planned);
}

function* untangle<Column extends StoredColumn>(
  context: CarefulWriteContext<Column>,
  steps: readonly TableStep<Column>[],
): SinkWork<Refusals<Column>> {
  const { attempts, mode } = context;
  let refusals = yield* attempts.writeOnce(steps);
  if (attempts.isCoarse && !refusals.every(isWaiting)) return refusals;
  const isAnyWritten = refusals.length < steps.reduce((sum, { rows }) => sum + rows.length, 0);
  const isAnyInserted = yield* insertWithoutReferences(context, refusals);
  if (isAnyWritten || isAnyInserted) refusals = yield* attempts.settle(refusals);
  const before = refusals.length;
  refusals = yield* makeRoom(context, yield* writeCycles(context, refusals), mode === 'replica');
  // One remedy may reveal that a row needs the other one too. As a last resort, values are parked
  // that other rows refer to, which works if those rows follow by a cascade.
  const hasLastResort =
    mode === 'origin' &&
    !attempts.isCoarse &&
    refusals.some(({ table }) => hasReferencedValues(table));
  if (refusals.length === before && !hasLastResort) return refusals;
  const mayParkAll = mode === 'replica' || hasLastResort;
  return yield* makeRoom(context, yield* writeCycles(context, refusals), mayParkAll);
}

/** If some rows cannot be deleted, it returns a step that deletes each row by its key. */
function* truncate<Column extends StoredColumn>(
  attempts: Attempts<Column>,
  step: TableStep<Column>,
  steps: readonly TableStep<Column>[],
): SinkWork<readonly TableStep<Column>[]> {
  const { table } = step;
  if ((yield* attempts.attempt(() => attempts.writer.write(step))) === undefined) return [];
  const puts = steps.find((each) => each.table === table && each.type === 'put')?.rows ?? [];
  const kept = new Set(puts.map((row) => keyText(table, row)));
  const rows: Row[] = [];
  for (let after: Row | undefined, isFirst = true; isFirst || after; isFirst = false) {
    const keys = yield* wait(attempts.writer.readKeys(table, { after, limit: KEYS_AT_ONCE }));
    rows.push(...keys.filter((key) => !kept.has(keyText(table, key))));
    after = keys.at(-1);
  }
  return [{ table, type: 'delete', rows: withConstants(table, rows) }];
}

/**
 * Inserts new rows of tables that form a cycle, with null in place of their references. Such a row
 * stays rejected until its parent arrives, but its own children need not wait. Otherwise a copy
 * would take one pass for each level of a tree, and never finish a cycle of two tables.
 */
function* insertWithoutReferences<Column extends StoredColumn>(
  { attempts, links }: CarefulWriteContext<Column>,
  refusals: Refusals<Column>,
): SinkWork<boolean> {
  const orphans = refusals.filter(
    ({ fault, type }) => type === 'put' && fault.kind === 'reference',
  );
  const steps = regroup(orphans).flatMap(({ rows, table }): TableStep<Column>[] => {
    const nulls = Object.fromEntries(
      cyclicColumns(table, links).map((each) => [each.source, null]),
    );
    if (Object.keys(nulls).length === 0) return [];
    return [{ table, type: 'insert', rows: rows.map((row) => ({ ...row, ...nulls })) }];
  });
  yield* attempts.writeOnce(steps);
  return steps.length > 0;
}

/** Writes each group of rows that refer to each other in one statement. */
function* writeCycles<Column extends StoredColumn>(
  { attempts, links }: CarefulWriteContext<Column>,
  refusals: Refusals<Column>,
): SinkWork<Refusals<Column>> {
  const { writer } = attempts;
  if (writer.writeTogether === undefined) return refusals;
  // Any other row waits for a parent that is missing, and would cost a statement for nothing.
  const mutual = mutualLinks(links);
  const tables = new Set(mutual.flatMap(({ child, parent }) => [child, parent]));
  const waiting = refusals.filter(
    ({ fault, table }) => fault.kind === 'reference' && tables.has(table),
  );
  const puts = waiting.filter(({ type }) => type === 'put');
  // A deleted row is known only by its key, so its references are unknown.
  const deletes = waiting.filter(({ type }) => type === 'delete');
  const written = new Set<RowRefusal<Column>>();
  function* write(groups: readonly Refusals<Column>[]): SinkWork<void> {
    const all = groups.flat();
    if (all.length < 2) return;
    const steps = regroup(all.toSorted((one, other) => compare(one.table.name, other.table.name)));
    if ((yield* attempts.attempt(() => writer.writeTogether?.(steps))) === undefined) {
      for (const each of all) written.add(each);
    } else if (groups.length > 1) {
      for (const part of divide(groups)) yield* write(part);
    }
  }
  yield* write(connectedRows(puts, mutual));
  yield* write([deletes]);
  if (written.size === 0) return refusals;
  return yield* attempts.settle(refusals.filter((each) => !written.has(each)));
}

function compare(one: string, other: string): number {
  return one < other ? -1 : Number(one > other);
}

/**
 * Moves waiting rows out of the way, and writes all of them again. If a moved row still fails,
 * everything is undone and repeated without moving that row, so no row is left deleted or parked.
 */
function* makeRoom<Column extends StoredColumn>(
  context: CarefulWriteContext<Column>,
  refusals: Refusals<Column>,
  mayParkAll: boolean,
): SinkWork<Refusals<Column>> {
  const { attempts } = context;
  const waiting = refusals.filter(isWaiting);
  let movable = waiting.filter(({ fault, type }) => type === 'delete' || fault.kind === 'unique');
  let result = refusals;
  function* once(): SinkWork<boolean> {
    const moved = yield* moveAside(context, movable, mayParkAll);
    if (moved.size === 0) return true;
    const left = yield* attempts.settle(yield* attempts.writeOnce(regroup(waiting)));
    const stuck = new Set(left.map(({ row }) => row).filter((row) => moved.has(row)));
    movable = movable.filter(({ row }) => !stuck.has(row));
    if (stuck.size === 0) result = refusals.filter((each) => !isWaiting(each)).concat(left);
    return stuck.size === 0;
  }
  // A single row waits for a row outside the batch, unless it is deleted and is its own parent.
  if (waiting.length === 1 && waiting[0]?.type !== 'delete') return refusals;
  for (let round = 1; movable.length > 0; round++) {
    if (round > 2 && !attempts.afford(waiting.length)) break;
    if (yield* attempts.writer.atomically(once())) break;
  }
  return result;
}

/** Returns the rows that it has moved. */
function* moveAside<Column extends StoredColumn>(
  context: CarefulWriteContext<Column>,
  refusals: Refusals<Column>,
  mayParkAll: boolean,
): SinkWork<ReadonlySet<Row>> {
  const moved = new Set<Row>();
  for (const step of regroup(refusals)) {
    const { table } = step;
    let { rows } = step;
    for (let attempt = 0; attempt < PARKING_ATTEMPTS && rows.length > 0; attempt++) {
      const move = planMove(context, { ...step, rows }, { attempt, mayParkAll });
      if (move === undefined) break;
      const unfit = yield* wait(context.attempts.writer.findUnfit(move));
      const failed = new Set(unfit.map(({ row }) => row));
      const fitting = { ...move, rows: move.rows.filter((row) => !failed.has(row)) };
      for (const { row } of yield* context.attempts.writeOnce([fitting])) failed.add(row);
      const hasFailed = move.rows.map((row) => failed.has(row));
      for (const [at, row] of rows.entries()) if (hasFailed[at] !== true) moved.add(row);
      rows = rows.filter((_, at) => hasFailed[at]);
      if (step.type === 'delete' || isReplaceable(table, context.mode)) break;
    }
  }
  return moved;
}

/** The rows of the result are in the order of those of the step. */
function planMove<Column extends StoredColumn>(
  { links, mode }: CarefulWriteContext<Column>,
  { rows, table, type }: TableStep<Column>,
  parking: Parking,
): TableStep<Column> | undefined {
  if (type === 'delete') {
    // The rows have only their keys, so these columns become null.
    const cyclic = cyclicColumns(table, links);
    const narrow = { ...table, columns: [...table.key, ...cyclic] };
    return cyclic.length === 0 ? undefined : { table: narrow, type: 'update', rows };
  }
  if (isReplaceable(table, mode)) return { table, type: 'delete', rows };
  const parked = parkRows(table, rows, parking);
  return parked && { table, type: 'put', rows: parked };
}

/** Whether a row can be deleted and written again without losing anything else. */
function isReplaceable({ columns, stored }: TargetTable, mode: WriteMode): boolean {
  const isReferenced = stored.foreignKeys.some(({ parent }) => parent === stored.id);
  const filled = new Set(columns.map(({ name }) => name));
  const isFilled = stored.columns.every(({ isGenerated, name }) => isGenerated || filled.has(name));
  return isFilled && (mode === 'replica' || !isReferenced);
}
