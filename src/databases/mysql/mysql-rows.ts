// Writes changed rows into MariaDB. `insert … on duplicate key update` would not do: if a new row
// has a unique value of another one, it silently changes that other row.
import type { Row } from '../../contracts/index.ts';
import { messageOf, sqlStateOf } from '../shared/database-error.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { list } from '../shared/sql-text.ts';
import type { Step } from '../shared/steps.ts';
import { fromText, quoteMysqlName } from './mysql-catalog.ts';
import type { MysqlTargetColumn, MysqlTargetTable } from './mysql-target.ts';

export type MysqlStep = Step<MysqlTargetTable>;

export interface MysqlRefusal {
  readonly step: MysqlStep;
  readonly code: string;
  readonly message: string;
}

const BOOLEANS: Readonly<Record<string, string>> = { true: '1', false: '0' };
const NOT_UNIQUE = /duplicate entry/i;

/** Whether the values of a row are to blame. Warnings become errors of the class 01. */
export function isAboutMysqlRow(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return /^(01|22|23|44|45)/.test(sqlStateOf(error) ?? '') || /incorrect/i.test(messageOf(error));
}

/** A statement that fails leaves nothing behind; earlier ones of the transaction remain. */
export async function runMysqlStep(connection: SqlConnection, step: MysqlStep): Promise<void> {
  const { rows, table, type } = step;
  const { columns, key, sql } = table;
  if (type === 'truncate') {
    await connection.query(`delete from ${sql}`);
    return;
  }
  const used = type === 'delete' ? key : columns;
  const values = rows.map((row) => used.map((column) => textFor(column, row)));
  const parameters = [JSON.stringify(values)];
  const paths = list(used, (_, at) => `c${at} longtext path '$[${at}]'`);
  const from = `json_table(?, '$[*]' columns (n for ordinality, ${paths})) x`;
  const nameOf = ({ name }: MysqlTargetColumn) => `t.${quoteMysqlName(name)}`;
  const same = list(key, (each, at) => `${nameOf(each)} = ${fromText(each, `x.c${at}`)}`, ' and ');
  if (type === 'delete') {
    await connection.query(`delete t from ${sql} t join ${from} on ${same}`, parameters);
    return;
  }
  const rest = columns.slice(key.length);
  // The key is written as well: it may have changed from 'a' to 'A'.
  const set = list([...key, ...rest], (each, at) => `${nameOf(each)} = ${written(each, at)}`);
  await connection.query(`update ${sql} t join ${from} on ${same} set ${set}`, parameters);
  const names = list(columns, ({ name }) => quoteMysqlName(name));
  const insert = `insert into ${sql} (${names}) select ${list(columns, written)} from ${from}
    where not exists (select 1 from ${sql} t where ${same}) order by x.n`;
  await connection.query(insert, parameters);
}

function written({ type }: MysqlTargetColumn, at: number): string {
  if (/blob$|binary$/.test(type)) return `unhex(substr(x.c${at}, 3))`;
  return type === 'bit' ? `cast(x.c${at} as unsigned)` : `x.c${at}`;
}

/** PostgreSQL writes some values in another way. */
export function textFor({ source, type }: MysqlTargetColumn, row: Row): string | null {
  const value = row[source] ?? null;
  if (value === null) return null;
  if (/^(datetime|timestamp)$/.test(type)) return value.replace(/\+00$/, '');
  if (/int$|^bit$/.test(type)) return BOOLEANS[value] ?? value;
  return value;
}

/**
 * Writes whatever can be written. A row may have to wait for others, so refused rows are tried
 * again as long as others succeed.
 */
export async function runPossibleMysql(
  connection: SqlConnection,
  steps: readonly MysqlStep[],
): Promise<readonly MysqlRefusal[]> {
  let open = steps;
  for (;;) {
    const refusals: MysqlRefusal[] = [];
    for (const step of open) refusals.push(...(await tryHalves(connection, step)));
    const count = open.reduce((sum, { rows }) => sum + rows.length, 0);
    if (refusals.length === 0 || refusals.length >= count) return replaceAll(connection, refusals);
    open = refusals.map(({ step }) => step);
  }
}

async function tryHalves(
  connection: SqlConnection,
  step: MysqlStep,
): Promise<readonly MysqlRefusal[]> {
  try {
    await runMysqlStep(connection, step);
    return [];
  } catch (error) {
    if (!isAboutMysqlRow(error) || step.rows.length === 0) throw error;
    if (step.rows.length === 1) {
      return [{ step, code: sqlStateOf(error) ?? 'HY000', message: messageOf(error) }];
    }
    const half = step.rows.length >> 1;
    const first = await tryHalves(connection, { ...step, rows: step.rows.slice(0, half) });
    const second = await tryHalves(connection, { ...step, rows: step.rows.slice(half) });
    return [...first, ...second];
  }
}

/** Rows that exchange a unique value only fit once all of them are gone. */
async function replaceAll(
  connection: SqlConnection,
  refusals: readonly MysqlRefusal[],
): Promise<readonly MysqlRefusal[]> {
  const isTaken = ({ message, step }: MysqlRefusal) =>
    step.type === 'put' && step.table.isReplaceable && NOT_UNIQUE.test(message);
  const rest = new Set(refusals);
  for (const table of new Set(refusals.filter(isTaken).map(({ step }) => step.table))) {
    const own = refusals.filter((each) => isTaken(each) && each.step.table === table);
    const rows = own.flatMap(({ step }) => step.rows);
    await connection.query('savepoint replacing');
    try {
      await runMysqlStep(connection, { table, type: 'delete', rows });
      await runMysqlStep(connection, { table, type: 'put', rows });
      for (const each of own) rest.delete(each);
    } catch (error) {
      if (!isAboutMysqlRow(error)) throw error;
      await connection.query('rollback to savepoint replacing');
    }
  }
  return [...rest];
}
