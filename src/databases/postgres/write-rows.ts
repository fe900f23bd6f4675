// Writes changed rows into PostgreSQL: one statement for each table and kind of change. If a
// statement fails, the rows that are to blame are found, and all others are written.
import type { Row } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { isAboutRow, messageOf, sqlStateOf } from '../shared/database-error.ts';
import type { CopiedRows, PackedRows } from '../shared/packed-rows.ts';
import type { SqlConnection, SqlCopy } from '../shared/sql-database.ts';
import { list, quoteName, SCHEMA, unnest } from '../shared/sql-text.ts';
import type { Step as AnyStep } from '../shared/steps.ts';
import type { TargetColumn, TargetTable } from './target-table.ts';

type Step = AnyStep<TargetTable>;

export interface Refusal {
  readonly table: TargetTable;
  readonly type: Step['type'];
  readonly row: Row;
  readonly code: string;
  readonly message: string;
}

/** Types whose values are equal only if their texts are, and that are compared faster. */
const EXACT = /^(smallint|integer|bigint|boolean|uuid|date|timestamp with(out)? time zone)$/;

/** The same for keys, whose collations nearly always tell all texts apart. */
const ONE_TEXT = new RegExp(`${EXACT.source}|^(text|character varying)$`);

/** Runs a statement for each row of a list, and returns those for which it fails. */
export const TRY_ROWS: string = `
create or replace function ${SCHEMA}.try_rows(statement text, items json)
  returns table (n int, code text, message text) language plpgsql as $body$
declare
  item json;
begin
  n := 0;
  for item in select json_array_elements(items) loop
    n := n + 1;
    begin
      execute statement using item;
    exception when data_exception or integrity_constraint_violation or with_check_option_violation
        or program_limit_exceeded or raise_exception then
      code := sqlstate;
      message := sqlerrm;
      return next;
    end;
  end loop;
end $body$`;

export async function runStep(connection: SqlConnection, step: Step): Promise<void> {
  const { rows, table, type } = step;
  if (type === 'truncate') {
    // `truncate` would fail if other tables reference this one, and would not wait for readers.
    await connection.query(`delete from ${table.sql}`);
    return;
  }
  const valuesOf = (columns: readonly TargetColumn[]) =>
    columns.map(({ source }) => rows.map((row) => row[source] ?? null));
  if (type !== 'put')
    await connection.query(remove(table, unnest(table.key.length)), valuesOf(table.key));
  if (type !== 'delete')
    await connection.query(upsert(table, unnest(table.columns.length)), valuesOf(table.columns));
}

/** Writes packed rows: children are deleted first, and parents written first. */
export async function writePacked(
  connection: SqlConnection,
  tables: readonly TargetTable[],
  packed: readonly PackedRows[],
): Promise<void> {
  const each = async (table: TargetTable, type: PackedRows['type']) => {
    for (const rows of packed) {
      if (rows.table !== table.name || rows.type !== type) continue;
      const columns = type === 'put' ? table.columns : table.key;
      const from = unnest(columns.length);
      const text = type === 'put' ? upsert(table, from) : remove(table, from);
      const values = columns.map(({ source }) => rows.columns[rows.names.indexOf(source)] ?? null);
      await connection.query(text, values);
    }
  };
  for (const table of [...tables].reverse()) await each(table, 'delete');
  for (const table of tables) await each(table, 'put');
}

/** Whether the table takes all these columns: it computes some by itself. */
export function canCopy({ columns }: TargetTable, { names }: CopiedRows): boolean {
  return names.every((name) => columns.some(({ source }) => source === name));
}

/** Writes rows that the table does not have. It fails if one of them exists. */
export async function writeCopied(
  copy: SqlCopy,
  { columns, sql }: TargetTable,
  { lines, names }: CopiedRows,
): Promise<void> {
  const targets = names.map((name) => columns.find(({ source }) => source === name)?.name ?? name);
  await copy.write(`copy ${sql} (${list(targets, quoteName)}) from stdin`, lines);
}

function cast({ type }: TargetColumn, at: number): string {
  return `x.c${at}::${type}`;
}

function remove({ key, sql }: TargetTable, from: string): string {
  const isSame = list(key, (each, at) => `t.${quoteName(each.name)} = ${cast(each, at)}`, ' and ');
  return `delete from ${sql} t using ${from} where ${isSame}`;
}

/** A row that is equal already is not written, so that no trigger runs and no log grows. */
function upsert({ columns, key, sql }: TargetTable, from: string): string {
  // A key may be equal, and be written in another way: 1.0 and 1.00, or a and A as `citext`.
  const isFixed = (column: TargetColumn) => key.includes(column) && ONE_TEXT.test(column.type);
  const rest = columns.filter((column) => !isFixed(column) && !column.isAlwaysIdentity);
  const names = list(columns, ({ name }) => quoteName(name));
  const insert = `insert into ${sql} as t (${names}) overriding system value
    select ${list(columns, cast)} from ${from} order by x.n
    on conflict (${list(key, ({ name }) => quoteName(name))})`;
  if (rest.length === 0) return `${insert} do nothing`;
  const set = list(rest, ({ name }) => `${quoteName(name)} = excluded.${quoteName(name)}`);
  return `${insert} do update set ${set} where ${list(rest, isChanged, ' or ')}`;
}

function isChanged({ name, type }: TargetColumn): string {
  const form = EXACT.test(type) ? '' : '::text collate "C"';
  return `t.${quoteName(name)}${form} is distinct from excluded.${quoteName(name)}${form}`;
}

const NOT_UNIQUE = '23505';
const NO_PARENT = '23503';
const NOT_IN_ENCODING = '22P05';

/** Steps with no more rows are written row by row, by a function in the database. */
const FEW = 64;

/**
 * Writes whatever can be written. A row may have to wait for others: for its parent, or for the row
 * that still has its unique value. So failed steps are tried again as long as others succeed, and
 * are only then cut in halves.
 */
export async function runPossible(
  connection: SqlConnection,
  steps: readonly Step[],
  mostRefused: number,
): Promise<readonly Refusal[]> {
  let open = steps;
  for (;;) {
    const failed: Step[] = [];
    const refusals: Refusal[] = [];
    for (const step of open) {
      if (step.type === 'truncate') {
        // It has no row that could wait, so nothing goes on before it.
        await runStep(connection, step);
      } else if (step.rows.length > FEW) {
        if ((await tryStep(connection, step)) !== undefined) failed.push(step);
      } else {
        refusals.push(...(await tryRows(connection, step)));
      }
    }
    // In a copy, a parent may come later, so rows without one are not counted.
    const serious = refusals.filter(({ code }) => code !== NO_PARENT);
    if (serious.length > mostRefused) throw tooMany(serious, mostRefused);
    const rest = [...failed, ...regroup(refusals)];
    if (countRows(rest) < countRows(open)) open = rest;
    else if (failed.length > 0) open = rest.flatMap(halve);
    else return replaceAll(connection, refusals);
    if (open.length === 0) return [];
  }
}

function countRows(steps: readonly Step[]): number {
  return steps.reduce((sum, { rows }) => sum + rows.length, 0);
}

function halve(step: Step): readonly Step[] {
  const { rows } = step;
  if (rows.length <= FEW) return [step];
  const half = rows.length >> 1;
  return [rows.slice(0, half), rows.slice(half)].map((part) => ({ ...step, rows: part }));
}

/** Steps for refused rows, in the same order. */
function regroup(refusals: readonly Refusal[]): readonly Step[] {
  const steps: { table: TargetTable; type: Step['type']; rows: Row[] }[] = [];
  for (const { row, table, type } of refusals) {
    const last = steps.at(-1);
    if (last?.table === table && last.type === type && last.rows.length < FEW) last.rows.push(row);
    else steps.push({ table, type, rows: [row] });
  }
  return steps;
}

/**
 * Rows that exchange a unique value only fit once all of them are gone. They are deleted and
 * written again if nothing else would be lost with them. Returns the rows that are still refused.
 */
async function replaceAll(
  connection: SqlConnection,
  refusals: readonly Refusal[],
): Promise<readonly Refusal[]> {
  const isTaken = ({ code, table, type }: Refusal) =>
    type === 'put' && table.isReplaceable && code === NOT_UNIQUE;
  const rest = new Set(refusals);
  for (const table of new Set(refusals.filter(isTaken).map((refusal) => refusal.table))) {
    const same = refusals.filter((each) => isTaken(each) && each.table === table);
    const step: Step = { table, type: 'replace', rows: same.map(({ row }) => row) };
    if ((await tryStep(connection, step)) !== undefined) continue;
    for (const each of same) rest.delete(each);
  }
  return [...rest];
}

async function tryRows(connection: SqlConnection, step: Step): Promise<readonly Refusal[]> {
  const { table, type } = step;
  if (type === 'put') return tryEach(connection, step, (from) => upsert(table, from));
  const refusals = await tryEach(connection, step, (from) => remove(table, from));
  if (refusals.length === 0) return refusals;
  // No row has a key that the type of its column refuses, so there is nothing to delete.
  const keys = { ...step, rows: refusals.map(({ row }) => row) };
  const unfit = await tryEach(connection, keys, (x) => `select ${list(table.key, cast)} from ${x}`);
  return refusals.filter(({ row }) => !unfit.some((each) => each.row === row));
}

/** Runs a statement for each row by itself. `statementOf` is given the row as a table `x`. */
async function tryEach(
  connection: SqlConnection,
  step: Step,
  statementOf: (from: string) => string,
): Promise<readonly Refusal[]> {
  const { rows, table, type } = step;
  const columns = type === 'put' ? table.columns : table.key;
  const values = rows.map((row) => columns.map(({ source }) => row[source] ?? null));
  const item = list(columns, (_, at) => `$1->>${at} as c${at}`);
  const statement = statementOf(`(select ${item}, 1 as n) as x`);
  const text = `select n, code, message from ${SCHEMA}.try_rows($1, $2::text::json)`;
  const refusalOf = (row: Row | undefined, code: unknown, message: unknown): Refusal => ({
    ...{ table, type, row: row ?? {} },
    ...{ code: String(code), message: String(message) },
  });
  await connection.query('savepoint each_row');
  try {
    const refused = await connection.query(text, [statement, JSON.stringify(values)]);
    await connection.query('release savepoint each_row');
    return refused.rows.map(([n, code, message]) => refusalOf(rows[Number(n) - 1], code, message));
  } catch (error) {
    // The server converts the whole list to its encoding before the function sees any row.
    if (sqlStateOf(error) !== NOT_IN_ENCODING) throw error;
    await connection.query('rollback to savepoint each_row; release savepoint each_row');
    if (rows.length === 1) return [refusalOf(rows[0], NOT_IN_ENCODING, messageOf(error))];
    const refusals: Refusal[] = [];
    for (const row of rows) {
      refusals.push(...(await tryEach(connection, { ...step, rows: [row] }, statementOf)));
    }
    return refusals;
  }
}

async function tryStep(connection: SqlConnection, step: Step): Promise<unknown> {
  await connection.query('savepoint step');
  try {
    await runStep(connection, step);
    await connection.query('release savepoint step');
    return undefined;
  } catch (error) {
    if (!isAboutRow(error)) throw error;
    await connection.query('rollback to savepoint step; release savepoint step');
    return error;
  }
}

function tooMany(refusals: readonly Refusal[], most: number): CoxswainError {
  const [first] = refusals;
  const message = `the target refuses more than ${most} rows, of ${first?.table.name} first`;
  return new CoxswainError('ERR_DATABASE', `${message}: ${first?.message}`);
}
