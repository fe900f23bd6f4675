// Writes to a source in MariaDB or MySQL, which may have been made read-only to stop its writers.
import { CoxswainError } from '../../errors.ts';
import { reasonOf } from '../../lib/error-helpers.ts';
import { readOnlySource } from '../shared/source-errors.ts';
import type { SqlConnection, SqlDatabase } from '../shared/sql-database.ts';
import { withConnection } from '../shared/transaction.ts';
import { errorNumberOf } from './from-mysql2.ts';
import { LOCK_WAIT_TIMEOUT } from './mysql-table-lock.ts';

/** The refusals of `read_only`, of `innodb_read_only`, and of `alter schema … read only`. */
const READ_ONLY = [1290, 1836, 3989];
const IS_READ_ONLY = `show session variables
  where variable_name in ('tx_read_only', 'transaction_read_only') and value = 'ON'`;

export const STOP_WRITERS_OTHERWISE: string =
  "let the stream's account write, and stop the application with `alter user … account lock`";

/** Runs `work` on a connection that may write, even if sessions are read-only by default. */
export function writeSource<T>(
  database: SqlDatabase,
  signal: AbortSignal,
  work: (connection: SqlConnection) => Promise<T>,
): Promise<T> {
  return withConnection(database, signal, async (connection) => {
    const isReadOnly = (await connection.query(IS_READ_ONLY)).rows.length > 0;
    if (isReadOnly) await connection.query('set session transaction read write');
    // After an error, the connection is closed.
    const result = await work(connection).catch((error: unknown) => {
      throw explainRefusal(database, error, READ_ONLY);
    });
    if (isReadOnly) await connection.query('set session transaction read only');
    return result;
  });
}

/** The stream's own tables are locked only with all others, as by `flush tables with read lock`. */
export async function writeOwnTables<T>(database: SqlDatabase, writing: Promise<T>): Promise<T> {
  try {
    return await writing;
  } catch (error) {
    throw explainRefusal(database, error, [...READ_ONLY, LOCK_WAIT_TIMEOUT]);
  }
}

function explainRefusal(
  { label }: SqlDatabase,
  error: unknown,
  numbers: readonly number[],
): unknown {
  if (error instanceof CoxswainError || !numbers.includes(errorNumberOf(error) ?? 0)) return error;
  return readOnlySource(`${label}: ${reasonOf(error)}`, STOP_WRITERS_OTHERWISE, { cause: error });
}
