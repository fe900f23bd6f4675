// Errors of a database, as errors of this library.
import { CoxswainError } from '../../errors.ts';
import { reasonOf } from '../../lib/error-helpers.ts';
import type { SqlDatabase } from './sql-database.ts';

/** The SQLSTATE of an error; undefined if the server did not send it, as for a lost connection. */
export function sqlStateOf(error: unknown): string | undefined {
  const code: unknown = error instanceof Error ? Reflect.get(error, 'code') : undefined;
  return typeof code === 'string' && /^[0-9A-Z]{5}$/.test(code) ? code : undefined;
}

/** Errors of this library stay as they are. */
export function databaseError(database: SqlDatabase, error: unknown): CoxswainError {
  if (error instanceof CoxswainError) return error;
  const state = sqlStateOf(error);
  const reason = reasonOf(error) + (state === undefined ? '' : ` (SQLSTATE ${state})`);
  // A role that lacks a right, or a column that is gone, needs a person.
  const retryable = !/^(28|3D|42)/.test(state ?? '');
  return new CoxswainError('ERR_DATABASE', `${database.label}: ${reason}`, {
    retryable,
    cause: error,
  });
}
