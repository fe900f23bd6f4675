// Lets streams write to the tables of a target again, after a cutover has ended that.
import { systemClock } from '../host/index.ts';
import { checkArgument, checkOptions, guard, SIGNAL, TEXT } from '../lib/check-arguments.ts';
import { withDialect } from './create-sink.ts';
import type { SqlDatabase } from './shared/sql-database.ts';
import { clearCutOvers } from './sink/ownership.ts';
import { DATABASE } from './source-readers.ts';
import type { SqliteDatabase } from './sqlite/from-sqlite.ts';

/** Options for `clearCutOver`. */
export interface ClearCutOverOptions {
  /** The tables, by their names in the target. Default: all. */
  readonly tables?: readonly string[];
  /** Ends the call. */
  readonly signal?: AbortSignal | undefined;
}

const TABLES = guard({
  accepted: 'a list of table names',
  accepts: (value) => Array.isArray(value) && value.every(TEXT.accepts),
});

/**
 * Removes the record by which a target refuses streams after `cutOver`, and returns the full names
 * of the tables that it has freed. A stream can then overwrite what the application has written.
 *
 * ```js
 * await clearCutOver(fromPg(rehearsal));
 * ```
 */
export async function clearCutOver(
  target: SqlDatabase | SqliteDatabase,
  options: ClearCutOverOptions = {},
): Promise<readonly string[]> {
  checkArgument('clearCutOver: target', target, DATABASE);
  checkOptions('clearCutOver', options, { tables: TABLES, signal: SIGNAL });
  const { signal = new AbortController().signal, tables } = options;
  return withDialect(target, systemClock, (dialect) =>
    dialect.transact('origin', signal, (session) => clearCutOvers(session, tables)),
  );
}
