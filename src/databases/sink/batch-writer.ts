// Writes the rows of one batch, within the transaction that moves the cursor. Afterwards, each row
// is equal to that of the source, or is listed as rejected.
import type { Row } from '../../contracts/index.ts';
import { keyText } from '../shared/steps.ts';
import { Attempts, isWaiting, regroup } from './attempts.ts';
import type {
  RowRefusal,
  SinkDialect,
  SinkSession,
  TableLink,
  TableStep,
  WriteFault,
} from './dialect.ts';
import { type CarefulWriteContext, salvage } from './salvage.ts';
import { mayBeNull, type StoredColumn, type TargetTable, type WriteMode } from './schema.ts';
import { type SinkWork, wait } from './work.ts';
import { runningTriggers } from './write-mode.ts';

/** The number of rejected rows, by the name of their table. */
export type RejectedCounts = ReadonlyMap<string, number>;

export interface BatchPlan<Column extends StoredColumn> {
  readonly dialect: SinkDialect<Column>;
  readonly mode: WriteMode;
  readonly links: readonly TableLink<Column>[];
  readonly steps: readonly TableStep<Column>[];
  /** Whether to look for the rows that are to blame if a statement fails, instead of throwing. */
  readonly isCareful: boolean;
}

/** Rows that wait for each other may be tried again this often on average, and so many besides. */
const RETRIES_PER_ROW = 4;
const MIN_RETRIES = 5000;

/** Whether rows have to be read again to know that they have arrived unchanged. */
export function needsReadBack<Column extends StoredColumn>(
  dialect: SinkDialect<Column>,
  table: TargetTable<Column>,
  mode: WriteMode,
): boolean {
  const hasTriggers = runningTriggers(table, mode).length > 0;
  return hasTriggers || table.columns.some((column) => dialect.needsReadBack?.(column));
}

/** Returns the rows that are not as the steps say. */
export function* writeSteps<Column extends StoredColumn>(
  { rows: writer }: SinkSession<Column>,
  { dialect, isCareful, links, mode, steps }: BatchPlan<Column>,
): SinkWork<readonly RowRefusal<Column>[]> {
  let refusals: readonly RowRefusal<Column>[] = [];
  const fitting: TableStep<Column>[] = [];
  for (const step of steps) {
    const { table, type } = step;
    const keyless = step.rows.filter((row) => table.key.some(({ source }) => row[source] == null));
    const fault: WriteFault = { kind: 'value', code: dialect.nullKeyCode, message: NULL_KEY };
    const keyed = without(step, keyless);
    const unfit = type === 'truncate' ? [] : yield* wait(writer.findUnfit(keyed));
    // No row has a key that does not fit, so there is nothing to delete.
    if (type === 'put') {
      const all = unfit.concat(keyless.map((row) => ({ row, fault })));
      refusals = refusals.concat(all.map((each) => ({ ...each, table, type })));
    }
    const rest = without(type === 'put' ? keyed : step, rowsOf(unfit));
    if (rest.rows.length > 0 || type === 'truncate') fitting.push(rest);
  }
  if (isCareful) {
    yield* wait(writer.checkImmediately?.());
    const count = fitting.reduce((sum, { rows }) => sum + rows.length, 0);
    const budget = MIN_RETRIES + RETRIES_PER_ROW * count;
    const attempts = new Attempts(writer, (error) => dialect.blame(error), budget);
    const context = { attempts, mode, links: mode === 'origin' ? links : [] };
    const refused = yield* outlastCascades(dialect, context, fitting);
    // A refused statement may have had nothing to do, such as deleting a key that cannot exist.
    const open = new Set<Row>();
    for (const step of regroup(refused)) {
      const rows = step.type === 'put' ? step.rows : yield* wait(writer.findDifferent(step));
      for (const row of rows) open.add(row);
    }
    refusals = refusals.concat(refused.filter(({ row }) => open.has(row)));
  } else {
    for (const step of fitting) yield* wait(writer.write(step));
  }
  for (const step of fitting) {
    const { table, type } = step;
    if (type === 'truncate' || !needsReadBack(dialect, table, mode)) continue;
    const changed = yield* wait(writer.findDifferent(without(step, rowsOf(refusals))));
    const fault = explainChange(table, mode);
    refusals = refusals.concat(changed.map((row) => ({ table, type, row, fault })));
  }
  return refusals;
}

const MAX_REWRITES = 3;
const UNDONE: WriteFault = {
  kind: 'reference',
  code: '23503',
  message: 'a cascade of a foreign key has changed or deleted the row after it was written',
};

/**
 * `salvage` may delete or change a parent after it has written the children, and the cascade then
 * undoes those writes. So the children are compared afterwards, and written again.
 */
function* outlastCascades<Column extends StoredColumn>(
  dialect: SinkDialect<Column>,
  context: CarefulWriteContext<Column>,
  steps: readonly TableStep<Column>[],
): SinkWork<readonly RowRefusal<Column>[]> {
  const { attempts, links, mode } = context;
  const touched = new Set(steps.map(({ table }) => table));
  const children = new Set(
    links.flatMap(({ child, parent }) => (touched.has(parent) ? child : [])),
  );
  const exposed = steps.filter(({ table, type }) => type === 'put' && children.has(table));
  let refusals = yield* salvage(context, steps);
  for (let rewrites = 0; ; rewrites++) {
    const undone: RowRefusal<Column>[] = [];
    for (const step of exposed) {
      const { table, type } = step;
      // Such rows may differ after every write. The caller lists them if they still do.
      if (rewrites > 0 && needsReadBack(dialect, table, mode)) continue;
      const rows = yield* wait(attempts.writer.findDifferent(without(step, rowsOf(refusals))));
      for (const row of rows) undone.push({ table, type, row, fault: UNDONE });
    }
    if (undone.length === 0 || rewrites === MAX_REWRITES) return refusals.concat(undone);
    const left = yield* salvage(context, regroup(undone.concat(refusals.filter(isWaiting))));
    refusals = refusals.filter((each) => !isWaiting(each)).concat(left);
  }
}

const NULL_KEY = 'the key of the row contains null, so it does not identify the row';

function rowsOf(refused: readonly { readonly row: Row }[]): readonly Row[] {
  return refused.map(({ row }) => row);
}

function without<Column extends StoredColumn>(
  step: TableStep<Column>,
  rows: readonly Row[],
): TableStep<Column> {
  if (rows.length === 0) return step;
  const excluded = new Set(rows);
  return { ...step, rows: step.rows.filter((row) => !excluded.has(row)) };
}

/** The work of a trigger is kept, so the row is listed although it may have been written. */
function explainChange(table: TargetTable, mode: WriteMode): WriteFault {
  const names = runningTriggers(table, mode).map(({ name }) => name);
  if (names.length > 0) {
    const message = `a trigger has changed or skipped the row; see ${names.join(', ')}`;
    return { kind: 'value', code: '27000', message };
  }
  const causes = 'its key equals that of another row, or a column cannot take its value';
  return { kind: 'value', code: '22000', message: `the row was not stored as it is: ${causes}` };
}

/** Lists the refused rows, and removes the other rows of the steps from the list. */
export function* updateRejected<Column extends StoredColumn>(
  { streams }: SinkSession<Column>,
  stream: string,
  counts: RejectedCounts,
  steps: readonly TableStep<Column>[],
  refusals: readonly RowRefusal<Column>[],
): SinkWork<RejectedCounts> {
  const next = new Map(counts);
  const add = (name: string, count: number) => next.set(name, (next.get(name) ?? 0) + count);
  const refused = new Set(rowsOf(refusals));
  for (const { rows, table, type } of steps) {
    if ((counts.get(table.name) ?? 0) === 0) continue;
    const written = rows.filter((row) => !refused.has(row)).map((row) => keyText(table, row));
    if (written.length === 0 && type !== 'truncate') continue;
    const keys = type === 'truncate' ? undefined : written;
    add(table.name, -(yield* wait(streams.removeRejected(stream, table.name, keys))));
  }
  for (const table of new Set(refusals.map((each) => each.table))) {
    const own = refusals.filter((each) => each.table === table);
    const rows = own.map(({ fault: { code, message }, row }) => ({
      key: keyText(table, row),
      code,
      message: shorten(explainValue(table, row, code) ?? message),
    }));
    const distinct = [...new Map(rows.map((each) => [each.key, each])).values()];
    add(table.name, yield* wait(streams.addRejected(stream, table.name, distinct)));
  }
  return next;
}

/** PostgreSQL's own messages for these two values point to the encoding, and to a null. */
function explainValue({ columns }: TargetTable, row: Row, code: string): string | undefined {
  for (const { from, isNullable, name, source } of columns) {
    if (/^(22021|22P05)$/.test(code) && row[source]?.includes('\0')) {
      const problem = `column ${name} has a NUL character, which PostgreSQL cannot store in text`;
      return `${problem}; remove it with the option convert`;
    }
    const isZeroDate = row[source] === null && !from.isNullable && mayBeNull(from);
    if (code === '23502' && isZeroDate && !isNullable) {
      const problem = `column ${name} has a zero date, which becomes null in PostgreSQL`;
      return `${problem}; allow null there, or choose a date with the option convert`;
    }
  }
  return undefined;
}

/** A message may quote a value of any length, with characters that cannot be stored. */
const MAX_MESSAGE_LENGTH = 1000;

function shorten(message: string): string {
  const start = message.slice(0, MAX_MESSAGE_LENGTH).replace(/[\0\ud800-\udfff]/gu, '?');
  return message.length > MAX_MESSAGE_LENGTH ? `${start}...` : start;
}
