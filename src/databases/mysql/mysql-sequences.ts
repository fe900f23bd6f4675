// The counter of a table's `auto_increment` column, and the sequences of MariaDB.
import { CoxswainError } from '../../errors.ts';
import { maxOf, type SequenceValues } from '../shared/database-probe.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { errorNumberOf } from './from-mysql2.ts';
import { quoteMysqlName } from './mysql-catalog.ts';

const COLUMNS = `
  select column_name, extra like '%auto_increment%', column_default from information_schema.columns
  where table_schema = database() and table_name = ? and data_type like '%int'`;
const NEXT_VALUE = /^nextval\((`(?:[^`]|``)+`\.`(?:[^`]|``)+`)\)$/;
const DENIED = 1142;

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
  { sequence }: NumberedColumn,
): Promise<bigint> {
  if (sequence !== undefined) {
    const text = `select concat(next_not_cached_value - 1) from ${sequence}`;
    return BigInt((await connection.query(text)).rows[0]?.[0] ?? 0);
  }
  // MySQL's information_schema keeps this number for a day.
  const { rows } = await connection.query(`show create table ${quoteMysqlName(table)}`);
  return BigInt(/^\) ENGINE=\w+ AUTO_INCREMENT=(\d+)/m.exec(rows[0]?.[1] ?? '')?.[1] ?? 1) - 1n;
}

/** Leaves out a sequence that this role may not read. */
export async function readMysqlSequences(
  connection: SqlConnection,
  table: string,
): Promise<SequenceValues> {
  const values = new Map<string, bigint>();
  for (const column of await readNumbered(connection, table)) {
    try {
      values.set(column.name, await readLast(connection, table, column));
    } catch (error) {
      if (errorNumberOf(error) !== DENIED) throw error;
    }
  }
  return values;
}

export async function advanceMysqlSequences(
  connection: SqlConnection,
  database: string,
  table: string,
  used: SequenceValues,
): Promise<SequenceValues> {
  const values = new Map<string, bigint>();
  const sql = quoteMysqlName(table);
  for (const column of await readNumbered(connection, table)) {
    const { name, sequence } = column;
    const { rows } = await connection.query(
      `select concat(max(${quoteMysqlName(name)})) from ${sql}`,
    );
    const wanted = maxOf([rows[0]?.[0], used.get(name), 0n]) ?? 0n;
    const statement =
      sequence === undefined
        ? `alter table ${sql} auto_increment = ${wanted + 1n}`
        : `do setval(${sequence}, ${wanted})`;
    try {
      const last = await readLast(connection, table, column);
      // A sequence may have smaller numbers in its cache, and `setval` never moves it backwards.
      if (wanted > last || sequence !== undefined) await connection.query(statement);
      values.set(name, wanted > last ? wanted : last);
    } catch (error) {
      if (errorNumberOf(error) !== DENIED) throw error;
      const grant = sequence === undefined ? `alter on ${sql}` : `select, insert on ${sequence}`;
      const message = `${database}: this role cannot set the next ${name} of ${table}`;
      throw new CoxswainError('ERR_SCHEMA', `${message}: grant ${grant} to current_user`);
    }
  }
  return values;
}
