// Lets streams write to the tables of a target again, after a cutover has ended that.
import type { ChangeSink } from '../contracts/index.ts';
import { systemClock } from '../host/index.ts';
import {
  checkArgument,
  checkOptions,
  guard,
  SIGNAL,
  TEXT,
  withMethods,
} from '../lib/check-arguments.ts';
import { withDialect } from './create-sink.ts';
import { findCutOver } from './pipeline/sink-record.ts';
import type { SqlDatabase } from './shared/sql-database.ts';
import { clearCutOvers } from './sink/ownership.ts';
import { DATABASE } from './source-readers.ts';
import type { SqliteDatabase } from './sqlite/from-sqlite.ts';

/** Options for `clearCutOver`. */
export interface ClearCutOverOptions {
  /** For a database: the tables, by their names in the target. Default: all. */
  readonly tables?: readonly string[];
  /** Required for a `KvSink` or a sink of your own: the name of the stream, which is forgotten. */
  readonly name?: string;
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
  target: SqlDatabase | SqliteDatabase | ChangeSink,
  options: ClearCutOverOptions = {},
): Promise<readonly string[]> {
  const { name = '', signal = new AbortController().signal, tables } = options;
  if (isSink(target)) {
    checkOptions('clearCutOver', options, { name: TEXT, signal: SIGNAL });
    checkArgument('clearCutOver: name', options.name, TEXT);
    const moved = await findCutOver(target, name, signal);
    if (moved !== undefined) await target.forget(name, signal);
    return moved?.record.places ?? [];
  }
  checkArgument('clearCutOver: target', target, DATABASE);
  checkOptions('clearCutOver', options, { tables: TABLES, signal: SIGNAL });
  return withDialect(target, systemClock, (dialect) =>
    dialect.transact('origin', signal, (session) => clearCutOvers(session, tables)),
  );
}

function isSink(target: unknown): target is ChangeSink {
  return withMethods('open', 'forget').accepts(target);
}
