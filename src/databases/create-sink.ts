// Chooses the sink for the option `to`.

import type { ChangeSink, Clock, Logger } from '../contracts/index.ts';
import { invalidOption } from '../host/index.ts';
import { mysqlDialect } from './mysql/mysql-dialect.ts';
import { mysqlInspector } from './mysql/mysql-schema.ts';
import { postgresInspector } from './postgres/source/postgres-inspector.ts';
import { postgresDialect } from './postgres/target/postgres-dialect.ts';
import { RedisEventSink } from './redis/redis-event-sink.ts';
import { isMysqlDatabase, type SqlDatabase } from './shared/sql-database.ts';
import type { TableMapping } from './shared/table-options.ts';
import type { SinkDialect } from './sink/dialect.ts';
import type { SourceInspector, StoredColumn } from './sink/schema.ts';
import { SqlSink, type SqlSinkOptions } from './sink/sql-sink.ts';
import type { SqliteDatabase } from './sqlite/from-sqlite.ts';
import { sqliteDialect } from './sqlite/sqlite-dialect.ts';
import { sqliteInspector } from './sqlite/sqlite-schema.ts';
import type { SyncTablesOptions } from './sync-tables-options.ts';

export function createSink(
  options: SyncTablesOptions,
  tables: readonly TableMapping[],
  { clock, install, logger }: { clock: Clock; install: boolean; logger: Logger },
): ChangeSink {
  const { createTables, deletes, from, takeOver = false, to, writeAs } = options;
  const all: SqlSinkOptions = {
    tables,
    source: inspectorOf(from, clock),
    install,
    takeOver,
    createTables,
    writeAs,
    deletes,
    hasLateDeletes: options.capture === 'timestamps',
    logger,
  };
  if (!('transact' in to || 'connect' in to)) return checkOwnSink(to, options, logger);
  return withDialect<ChangeSink>(to, clock, (dialect) => new SqlSink(dialect, all));
}

export function withDialect<T>(
  database: SqlDatabase | SqliteDatabase,
  clock: Clock,
  use: <Column extends StoredColumn>(dialect: SinkDialect<Column>) => T,
): T {
  if ('transact' in database) return use(sqliteDialect(database, clock));
  return isMysqlDatabase(database) ? use(mysqlDialect(database)) : use(postgresDialect(database));
}

function inspectorOf(from: SyncTablesOptions['from'], clock: Clock): SourceInspector | undefined {
  if ('transact' in from) return sqliteInspector(from, clock);
  if (!('connect' in from)) return undefined;
  return isMysqlDatabase(from) ? mysqlInspector(from) : postgresInspector(from);
}

/** A sink that is passed in has its own options, so those for an SQL database do not reach it. */
function checkOwnSink(
  sink: ChangeSink,
  { capture, constants, createTables, takeOver, writeAs }: SyncTablesOptions,
  logger: Logger,
): ChangeSink {
  if (sink instanceof RedisEventSink && capture === 'timestamps') {
    throw invalidOption('syncTables: capture', capture, 'triggers, for a RedisEventSink');
  }
  const accepted = 'given only if `to` is an SQL database';
  if (createTables === true) throw invalidOption('syncTables: createTables', true, accepted);
  if (constants !== undefined) throw invalidOption('syncTables: constants', constants, accepted);
  if (writeAs !== undefined) throw invalidOption('syncTables: writeAs', writeAs, accepted);
  if (takeOver === true) {
    const remedy = 'pass it to the KvSink, the RedisEventSink or your own sink instead';
    logger.warn(
      {},
      `syncTables: takeOver has no effect unless \`to\` is an SQL database; ${remedy}`,
    );
  }
  return sink;
}

/** Whether the sink takes rows in the format of PostgreSQL's `copy`. */
export function takesCopiedRows(sink: ChangeSink): boolean {
  return sink instanceof SqlSink && sink.takesCopiedRows;
}
