// Errors of SQLite, and trying again while others use the database.

import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { pause } from '../../host/index.ts';
import { reasonOf } from '../../lib/error-helpers.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { readOnlySource } from '../shared/source-errors.ts';
import type { SqliteConnection, SqliteDatabase } from './from-sqlite.ts';

/** Result codes, which `node:sqlite` reports as numbers. https://sqlite.org/rescode.html */
const CODES: Readonly<Record<number, string>> = {
  1: 'ERROR',
  5: 'BUSY',
  6: 'LOCKED',
  8: 'READONLY',
  11: 'CORRUPT',
  14: 'CANTOPEN',
  18: 'TOOBIG',
  19: 'CONSTRAINT',
  20: 'MISMATCH',
  26: 'NOTADB',
  275: 'CONSTRAINT_CHECK',
  787: 'CONSTRAINT_FOREIGNKEY',
  1299: 'CONSTRAINT_NOTNULL',
  1555: 'CONSTRAINT_PRIMARYKEY',
  1811: 'CONSTRAINT_TRIGGER',
  2067: 'CONSTRAINT_UNIQUE',
  2579: 'CONSTRAINT_ROWID',
  3091: 'CONSTRAINT_DATATYPE',
};

/** The name of the result code; undefined if the error is not from SQLite. */
export function sqliteCodeOf(error: unknown): string | undefined {
  const number: unknown = Reflect.get(Object(error), 'errcode');
  if (typeof number === 'number') {
    return `SQLITE_${CODES[number] ?? CODES[number & 0xff] ?? number}`;
  }
  const code: unknown = Reflect.get(Object(error), 'code');
  return typeof code === 'string' && code.startsWith('SQLITE_') ? code : undefined;
}

/** Another process has locked the file, or the application is in the middle of something. */
function isBusy(error: unknown): boolean {
  return (
    /^SQLITE_(BUSY|LOCKED)/.test(sqliteCodeOf(error) ?? '') ||
    /within a transaction|busy executing/.test(reasonOf(error))
  );
}

/** It takes about five seconds, as long as the drivers wait by default. */
const TRIES = 30;

/** Runs a transaction, and tries again while the database is in use. */
export async function inSqlite<T>(
  database: SqliteDatabase,
  mode: 'read' | 'write' | 'load',
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
  work: (connection: SqliteConnection) => T,
): Promise<T> {
  for (let tries = 1; ; tries++) {
    signal.throwIfAborted();
    try {
      return database.transact(mode, work);
    } catch (error) {
      if (!isBusy(error) || tries === TRIES) throw sqliteError(database, error);
    }
    const delayMs = retryDelayMs(tries, { firstMs: 5, maxMs: 400 }, Math.random());
    await pause(clock, delayMs, signal);
  }
}

/** Writes to a source, and explains the refusal of one that is read-only. */
export async function writeSqliteSource<T>(
  database: SqliteDatabase,
  limits: { readonly clock: Clock; readonly signal: AbortSignal },
  work: (connection: SqliteConnection) => T,
): Promise<T> {
  try {
    return await inSqlite(database, 'write', limits, work);
  } catch (error) {
    if (!(error instanceof CoxswainError) || !sqliteCodeOf(error.cause)?.includes('READONLY'))
      throw error;
    const remedy = 'give the stream a connection of its own that may write';
    throw readOnlySource(error.message, remedy, { cause: error.cause, retryable: false });
  }
}

function sqliteError(database: SqliteDatabase, error: unknown): CoxswainError {
  if (error instanceof CoxswainError) return error;
  const code = sqliteCodeOf(error);
  const reason = reasonOf(error) + (code === undefined ? '' : ` (${code})`);
  // A file that cannot be written, or is no database, needs a person.
  const retryable = !/^SQLITE_(ERROR|READONLY|CORRUPT|CANTOPEN|NOTADB)/.test(code ?? '');
  return new CoxswainError('ERR_DATABASE', `${database.label}: ${reason}`, {
    retryable,
    cause: error,
  });
}
