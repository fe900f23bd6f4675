// Chooses the source for the option `from`, and checks the options that only some sources have.

import type { ChangeSource, Clock, Logger } from '../contracts/index.ts';
import { invalidOption } from '../host/index.ts';
import { BinlogSource } from './mysql/binlog/binlog-source.ts';
import { MysqlSource } from './mysql/mysql-source.ts';
import { PostgresTimestampSource } from './postgres/source/timestamp-source.ts';
import { PostgresTriggerSource } from './postgres/source/trigger-source.ts';
import { isMysqlDatabase } from './shared/sql-database.ts';
import type { TableMapping } from './shared/table-options.ts';
import { SqliteSource } from './sqlite/sqlite-source.ts';
import type { SyncTablesOptions } from './sync-tables-options.ts';

/** Words that suggest that a condition depends on the time or on other rows. */
const NOT_ROW_ALONE =
  /\b(select|current_(date|time|timestamp)|localtime\w*|(now|curdate|rand(om)?)\s*\()|'now'/i;

const CAPTURES = {
  postgres: { server: 'PostgreSQL', accepted: ['triggers', 'timestamps'] },
  mysql: { server: 'MariaDB and MySQL', accepted: ['binlog', 'triggers'] },
  sqlite: { server: 'SQLite', accepted: ['triggers'] },
};

export interface SourceParts {
  readonly clock: Clock;
  readonly install: boolean;
  readonly logger: Logger;
  /** Whether `describe` accepts a table on which the role may not create triggers. */
  readonly ignoresTriggers?: boolean;
}

export function createSource(
  options: SyncTablesOptions,
  tables: readonly TableMapping[],
  { clock, ignoresTriggers, install, logger }: SourceParts,
): ChangeSource {
  const { capture, from, notify = false, overlapMs = 60_000, to } = options;
  refuseOptions(options, tables, install);
  for (const message of warningsFor(options)) logger.warn({}, `syncTables: ${message}`);
  if ('transact' in from) {
    const isExact = 'transact' in to;
    return new SqliteSource({ database: from, tables, install, clock, logger, isExact });
  }
  if (!('connect' in from)) return from;
  const database = from;
  if (isMysqlDatabase(database)) {
    const Source = readsBinlog(options) ? BinlogSource : MysqlSource;
    return new Source({ database, tables, clock, logger });
  }
  if (capture === 'timestamps') {
    return new PostgresTimestampSource({ database, tables, overlapMs, clock });
  }
  const isPacked = 'connect' in to && !isMysqlDatabase(to);
  const capturing = { install, ignoresTriggers, isPacked, notify };
  return new PostgresTriggerSource({ database, tables, clock, logger, ...capturing });
}

function readsBinlog(options: SyncTablesOptions): boolean {
  return dialectOf(options) === 'mysql' && options.capture !== 'triggers';
}

function dialectOf({ from }: SyncTablesOptions): 'postgres' | 'mysql' | 'sqlite' | undefined {
  if ('transact' in from) return 'sqlite';
  if (!('connect' in from)) return undefined;
  return isMysqlDatabase(from) ? 'mysql' : 'postgres';
}

function refuseOptions(
  options: SyncTablesOptions,
  tables: readonly TableMapping[],
  install: boolean,
): void {
  const { capture, notify } = options;
  const dialect = dialectOf(options);
  if (notify && (dialect !== 'postgres' || capture === 'timestamps')) {
    throw invalidOption('syncTables: notify', notify, 'true only for triggers in PostgreSQL');
  }
  for (const { deletedColumn, where } of tables) {
    if (deletedColumn !== undefined && dialect !== 'postgres') {
      throw invalidOption('syncTables: deletedColumn', deletedColumn, 'given only for PostgreSQL');
    }
    if (where !== undefined && dialect === undefined) {
      throw invalidOption('syncTables: where', where, 'given only for a source that is a database');
    }
  }
  const captures = dialect && CAPTURES[dialect];
  if (capture !== undefined && captures !== undefined && !captures.accepted.includes(capture)) {
    const accepted = `${captures.accepted.join(' or ')}, for ${captures.server}`;
    throw invalidOption('syncTables: capture', capture, accepted);
  }
  if (dialect === 'mysql' && !install && !readsBinlog(options)) {
    throw invalidOption('syncTables: install', install, 'true, for triggers in MariaDB and MySQL');
  }
}

/** These options were accepted before 0.2, so they are not refused where they have no effect. */
function warningsFor(options: SyncTablesOptions): readonly string[] {
  const { capture, deletes, from, install, overlapMs, sweepMs, tables, to } = options;
  const dialect = dialectOf(options);
  const isTimed = capture === 'timestamps' && dialect === 'postgres';
  const isSwept = capture === 'timestamps' || dialect === 'mysql';
  const listed = tables === 'all' ? [] : tables;
  const own = listed.flatMap((table) => (typeof table === 'string' ? [] : [table]));
  const hasUpdated = own.some(({ updatedColumn }) => updatedColumn !== undefined);
  const isInstalled = [from, to].some((each) => 'connect' in each || 'transact' in each);
  const timedOnly = "it only applies with capture: 'timestamps'";
  const unused: readonly (readonly [option: string, isUnused: boolean, reason: string])[] = [
    ['capture', capture !== undefined && !dialect, 'this source finds its changes in its own way'],
    ['overlapMs', overlapMs !== undefined && !isTimed, timedOnly],
    ['updatedColumn', hasUpdated && !isTimed, timedOnly],
    ['sweepMs', sweepMs !== undefined && !isSwept, 'this source reports every deleted row'],
    ['sweepMs', sweepMs !== undefined && isSwept && deletes === 'keep', "deletes is 'keep'"],
    ['install', install !== undefined && !isInstalled, 'neither side is a database'],
  ];
  const unsteady = own.filter(
    ({ where }) => typeof where === 'string' && NOT_ROW_ALONE.test(where),
  );
  return [
    ...unused.flatMap(([option, isUnused, reason]) =>
      isUnused ? [`the option ${option} has no effect: ${reason}`] : [],
    ),
    ...unsteady.map(({ from: table }) => {
      const fact = `the option where of table ${table} may depend on the time or on other rows`;
      return `${fact}, but a row is only tested when it changes or is copied; see copyEveryMs`;
    }),
  ];
}
