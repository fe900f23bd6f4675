// Tries a statement that may fail, without losing the transaction.
import type { SqlConnection, SqlParameter, SqlResult } from '../../shared/sql-database.ts';
import type { WriteFault } from '../../sink/dialect.ts';
import { blamePostgres } from '../postgres-faults.ts';

/** Returns the fault if a row or a table is to blame. With `isUndone`, even a success is undone. */
export async function tryQuery(
  connection: SqlConnection,
  text: string,
  parameters?: readonly SqlParameter[],
  isUndone = false,
): Promise<SqlResult | WriteFault> {
  const undo = 'rollback to savepoint attempt; release savepoint attempt';
  await connection.query('savepoint attempt');
  try {
    const result = await connection.query(text, parameters);
    await connection.query(isUndone ? undo : 'release savepoint attempt');
    return result;
  } catch (error) {
    const fault = blamePostgres(error);
    if (fault === undefined) throw error;
    await connection.query(undo);
    return fault;
  }
}
