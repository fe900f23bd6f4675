// Lists and removes the readers of a source, without their streams and their targets.
import type { Clock, Logger } from '../contracts/index.ts';
import { invalidOption, silentLogger, systemClock } from '../host/index.ts';
import {
  checkArgument,
  checkOptions,
  type Rule,
  SIGNAL,
  TEXT,
  withMethods,
} from '../lib/check-arguments.ts';
import { MysqlInstaller } from './mysql/mysql-installer.ts';
import { CaptureInstaller } from './postgres/source/capture-installer.ts';
import type { ReaderRegistry, SourceReaderInfo } from './shared/reader-registry.ts';
import { isMysqlDatabase, type SqlDatabase } from './shared/sql-database.ts';
import type { SqliteDatabase } from './sqlite/from-sqlite.ts';
import { sqliteReaders } from './sqlite/sqlite-readers.ts';
import { dropUnusedVersions } from './two-way/version-triggers.ts';

/** Options for `sourceReaders`. */
export interface SourceReadersOptions {
  /**
   * The `id` of the reader to remove, or `'all'`, which also removes triggers that belong to no
   * reader. Close its stream first, or the stream loses its place. Default: none.
   */
  readonly remove?: string | undefined;
  /** Ends the call. */
  readonly signal?: AbortSignal | undefined;
}

export const DATABASE: Rule = {
  accepted: 'a database, as fromPg, fromMysql2 or fromSqlite returns it',
  // A pool of `pg` has `connect` too, but no label.
  accepts: (value) =>
    ['connect', 'transact'].some((name) => withMethods(name).accepts(value)) &&
    'label' in Object(value),
};

/**
 * Lists the streams for which a database records its changes. With `remove`, it first removes the
 * triggers and change records of one of them, or of all. It needs no target, so it also cleans up
 * after a target that is gone, and in a copy that was made from a dump.
 *
 * ```js
 * const readers = await sourceReaders(fromPg(shop));
 * await sourceReaders(fromPg(staging), { remove: 'all' });
 * ```
 */
export async function sourceReaders(
  database: SqlDatabase | SqliteDatabase,
  options: SourceReadersOptions = {},
): Promise<readonly SourceReaderInfo[]> {
  checkArgument('sourceReaders: database', database, DATABASE);
  checkOptions('sourceReaders', options, { remove: TEXT, signal: SIGNAL });
  const { remove, signal = new AbortController().signal } = options;
  const registry = readersOf(database, systemClock, silentLogger);
  const readers = await registry.listReaders(signal);
  if (remove === undefined) return readers;
  const ids = readers.map(({ id }) => id);
  if (remove !== 'all' && !ids.includes(remove)) {
    const accepted = `'all', or the id of a reader (${ids.join(', ') || 'there is none'})`;
    throw invalidOption('sourceReaders: remove', remove, accepted);
  }
  await registry.removeReaders(remove === 'all' ? ids : [remove], signal);
  return registry.listReaders(signal);
}

export function readersOf(
  database: SqlDatabase | SqliteDatabase,
  clock: Clock,
  logger: Logger,
): ReaderRegistry {
  if ('transact' in database) return sqliteReaders(database, clock);
  if (isMysqlDatabase(database)) return new MysqlInstaller({ database, clock, logger });
  const installer = new CaptureInstaller({ database, clock, logger, install: true, notify: false });
  return {
    listReaders: (signal) => installer.listReaders(signal),
    removeReaders: async (ids, signal) => {
      await installer.uninstall([], ids, signal);
      await installer.runLocked(signal, dropUnusedVersions);
    },
  };
}
