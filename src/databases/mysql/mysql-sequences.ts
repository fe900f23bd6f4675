// The counter of a table's `auto_increment` column, and the sequences of MariaDB.
import {
  type FreeSequence,
  type MovedSequences,
  maxOf,
  NO_PERMISSION,
  NO_SUCH_SEQUENCE,
  type Numbering,
  type SequenceObstacle,
  type SequenceValues,
} from '../shared/database-probe.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { errorNumberOf } from './from-mysql2.ts';
import { quoteMysqlName } from './mysql-catalog.ts';
import { readAccount } from './mysql-server.ts';

const COLUMNS = `
  select column_name, extra like '%auto_increment%', column_default from information_schema.columns
  where table_schema = database() and table_name = ?
    and (data_type like '%int' or data_type in ('float', 'double', 'decimal'))`;
const SEQUENCES = `select table_name from information_schema.tables
  where table_schema = database() and table_type = 'SEQUENCE' order by 1`;
const DEFAULTS = `select column_default from information_schema.columns
  where table_schema = database() and column_default like 'nextval(%'`;
const NEXT_VALUE = /^nextval\((`(?:[^`]|``)+`\.`(?:[^`]|``)+`)\)$/;
/** A `TABLESPACE` clause may come before the engine. */
const COUNTER = /^\)(?: \/\*!.*?\*\/)* ENGINE=\w+ AUTO_INCREMENT=(\d+)/m;
const DENIED = 1142;
const NO_SUCH_COLUMN = 1054;

interface NumberedColumn {
  readonly name: string;
  /** Quoted. Undefined for `auto_increment`. */
  readonly sequence: string | undefined;
}

async function readNumbered(
  connection: SqlConnection,
  table: string,
): Promise<readonly NumberedColumn[]> {
  const { rows } = await connection.query(COLUMNS, [table]);
  return rows.flatMap(([name, isCounted, value]) => {
    const sequence = NEXT_VALUE.exec(value ?? '')?.[1];
    return isCounted === '1' || sequence !== undefined ? [{ name: String(name), sequence }] : [];
  });
}

/** No number above the result was given out. */
async function readLast(
  connection: SqlConnection,
  table: string,
  { sequence }: Pick<NumberedColumn, 'sequence'>,
): Promise<bigint> {
  if (sequence !== undefined) {
    const text = `select concat(next_not_cached_value - 1) from ${sequence}`;
    return BigInt((await connection.query(text)).rows[0]?.[0] ?? 0);
  }
  // MySQL's information_schema keeps this number for a day.
  const { rows } = await connection.query(`show create table ${quoteMysqlName(table)}`);
  return BigInt(COUNTER.exec(rows[0]?.[1] ?? '')?.[1] ?? 1) - 1n;
}

async function readNumbering(
  connection: SqlConnection,
  table: string,
  column: Pick<NumberedColumn, 'sequence'>,
): Promise<Numbering> {
  try {
    return { last: await readLast(connection, table, column) };
  } catch (error) {
    if (errorNumberOf(error) !== DENIED) throw error;
    const name = column.sequence ?? quoteMysqlName(table);
    return {
      last: undefined,
      grant: `grant select on ${name} to ${await readAccount(connection)}`,
    };
  }
}

export async function readMysqlSequences(
  connection: SqlConnection,
  table: string,
): Promise<ReadonlyMap<string, Numbering>> {
  const found = new Map<string, Numbering>();
  for (const column of await readNumbered(connection, table)) {
    found.set(column.name, await readNumbering(connection, table, column));
  }
  return found;
}

export async function readFreeMysqlSequences(
  connection: SqlConnection,
): Promise<readonly FreeSequence[]> {
  const defaults = (await connection.query(DEFAULTS)).rows.map(String);
  const found: FreeSequence[] = [];
  for (const name of (await connection.query(SEQUENCES)).rows.map(String)) {
    const sequence = quoteMysqlName(name);
    if (defaults.some((value) => value.endsWith(`.${sequence})`))) continue;
    found.push({
      ...(await readNumbering(connection, name, { sequence })),
      name,
      schema: undefined,
    });
  }
  return found;
}

/** A dry run only lets the server check the privilege. */
async function setSequence(
  connection: SqlConnection,
  sql: string,
  last: bigint,
  isDryRun: boolean,
): Promise<void> {
  await connection.query(`do if(${isDryRun}, 0, setval(${sql}, ${last}))`);
}

/** In a dry run, the statement fails after the check of the privilege, and before any change. */
async function setCounter(
  connection: SqlConnection,
  sql: string,
  last: bigint,
  isDryRun: boolean,
): Promise<void> {
  const failure = isDryRun ? ', alter column coxswain_dry_run drop default' : '';
  try {
    await connection.query(`alter table ${sql} auto_increment = ${last + 1n}${failure}`);
  } catch (error) {
    if (!isDryRun || errorNumberOf(error) !== NO_SUCH_COLUMN) throw error;
  }
}

export async function advanceFreeMysqlSequence(
  connection: SqlConnection,
  { last, name, schema }: FreeSequence,
  isDryRun: boolean,
): Promise<string | undefined> {
  const names = (await connection.query(SEQUENCES)).rows.map(String);
  if (schema !== undefined || !names.includes(name)) return NO_SUCH_SEQUENCE;
  const sql = quoteMysqlName(name);
  try {
    if (last !== undefined) await setSequence(connection, sql, last, isDryRun);
    return undefined;
  } catch (error) {
    if (errorNumberOf(error) !== DENIED) throw error;
    return `this role cannot set it: grant insert on ${sql} to ${await readAccount(connection)}`;
  }
}

export async function advanceMysqlSequences(
  connection: SqlConnection,
  table: string,
  used: SequenceValues,
  isDryRun: boolean,
): Promise<MovedSequences> {
  const values = new Map<string, bigint | SequenceObstacle>();
  const sql = quoteMysqlName(table);
  for (const column of await readNumbered(connection, table)) {
    const { name, sequence } = column;
    const { rows } = await connection.query(
      `select concat(max(${quoteMysqlName(name)})) from ${sql}`,
    );
    const wanted = maxOf([rows[0]?.[0], used.get(name), 0n]) ?? 0n;
    try {
      const last = await readLast(connection, table, column);
      // A sequence may have smaller numbers in its cache, and `setval` never moves it backwards.
      if (sequence !== undefined) await setSequence(connection, sequence, wanted, isDryRun);
      else if (wanted > last) await setCounter(connection, sql, wanted, isDryRun);
      values.set(name, wanted > last ? wanted : last);
    } catch (error) {
      if (errorNumberOf(error) !== DENIED) throw error;
      const grant = sequence === undefined ? `alter on ${sql}` : `select, insert on ${sequence}`;
      const statement = `grant ${grant} to ${await readAccount(connection)}`;
      values.set(name, { reason: NO_PERMISSION, statement });
    }
  }
  return values;
}
