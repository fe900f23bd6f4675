// Acquires a connection for the duration of some work, and always releases it.
import { CoxswainError } from '../../errors.ts';
import { whenAborted } from '../../host/index.ts';
import { asError } from '../../lib/error-helpers.ts';
import { databaseError, sqlStateOf } from './database-error.ts';
import type { SqlConnection, SqlDatabase } from './sql-database.ts';

type ConnectionWork<T> = (connection: SqlConnection) => Promise<T>;

/** When `signal` is aborted, the connection is closed, which ends the query that is running. */
export async function withConnection<T>(
  database: SqlDatabase,
  signal: AbortSignal,
  work: ConnectionWork<T>,
): Promise<T> {
  signal.throwIfAborted();
  let connection: SqlConnection | undefined;
  const leave = whenAborted(signal, () => connection?.release(new Error('aborted')));
  try {
    connection = await connect(database, signal);
    const result = await work(connection);
    connection.release();
    return result;
  } catch (error) {
    connection?.release(asError(error));
    signal.throwIfAborted();
    throw databaseError(database, error);
  } finally {
    leave();
  }
}

/** Returns a connection on which `prepare` has succeeded. The caller releases it. */
export async function holdConnection(
  database: SqlDatabase,
  signal: AbortSignal,
  prepare: ConnectionWork<void>,
): Promise<SqlConnection> {
  const connection = await connect(database, signal);
  const leave = whenAborted(signal, () => connection.release(new Error('aborted')));
  try {
    await prepare(connection);
    return connection;
  } catch (error) {
    connection.release(asError(error));
    throw error;
  } finally {
    leave();
  }
}

/** Rejects as soon as `signal` is aborted. A connection that arrives later is released. */
function connect(database: SqlDatabase, signal: AbortSignal): Promise<SqlConnection> {
  return new Promise((resolve, reject) => {
    const leave = whenAborted(signal, () => reject(signal.reason));
    database.connect(signal).then(
      (connection) => {
        leave();
        if (signal.aborted) connection.release();
        else resolve(connection);
      },
      (error: unknown) => {
        leave();
        reject(error);
      },
    );
  });
}

/** `begin` starts the transaction. An error undoes it. */
export function inTransaction<T>(
  database: SqlDatabase,
  begin: string,
  signal: AbortSignal,
  work: ConnectionWork<T>,
): Promise<T> {
  return withConnection(database, signal, async (connection) => {
    try {
      await connection.query(begin);
      const result = await work(connection);
      await connection.query('commit');
      return result;
    } catch (error) {
      // The server has responded, so the connection can be used again.
      if (sqlStateOf(error) !== undefined || error instanceof CoxswainError) {
        const release = () => connection.release();
        await connection.query('rollback').then(release, () => undefined);
      }
      throw error;
    }
  });
}
