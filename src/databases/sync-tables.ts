// The entry to this folder: connects two databases.
import type {
  ChangeSink,
  ChangeSource,
  Clock,
  Logger,
  SourceDescription,
} from '../contracts/index.ts';
import { guardLogger, invalidOption, silentLogger, systemClock } from '../host/index.ts';
import {
  BOOLEAN,
  CLOCK,
  checkOptions,
  LOGGER,
  oneOf,
  type Rule,
  type Rules,
  TEXT,
  wholeNumber,
  withMethods,
} from '../lib/check-arguments.ts';
import { MysqlSink, type MysqlSinkOptions } from './mysql/mysql-sink.ts';
import { MysqlSource } from './mysql/mysql-source.ts';
import { BETWEEN, CopyPace } from './pipeline/copy-pace.ts';
import { TableSync } from './pipeline/table-sync.ts';
import { IncrementalSource } from './postgres/incremental-source.ts';
import { SqlSink } from './postgres/sql-sink.ts';
import { TableReader } from './postgres/table-reader.ts';
import { TriggerTableSource } from './postgres/trigger-table-source.ts';
import { RedisEventSink } from './redis/redis-event-sink.ts';
import type { SqlDatabase } from './shared/sql-database.ts';
import { readTableOptions, type TableMapping, type TableOptions } from './shared/table-options.ts';
import type { SqliteDatabase } from './sqlite/from-sqlite.ts';
import { SqliteSink } from './sqlite/sqlite-sink.ts';
import { SqliteSource } from './sqlite/sqlite-source.ts';

export interface SyncTablesOptions {
  /**
   * The database that is followed, `fromPg(pool)`, `fromMysql2(pool)` or `fromSqlite(database)`, or
   * a source of your own.
   */
  readonly from: SqlDatabase | SqliteDatabase | ChangeSource;
  /**
   * The database that is kept equal, `fromPg(pool)`, `fromMysql2(pool)` or `fromSqlite(database)`,
   * or a sink of yours, for a search index.
   */
  readonly to: SqlDatabase | SqliteDatabase | ChangeSink;
  /** The names of the tables, or an object for each that has another name or fewer columns. */
  readonly tables: readonly (string | TableOptions)[];
  /**
   * Under which name the target remembers how far it has come. Default: made from the source and
   * the tables, so another list of tables begins anew. With a name, only added tables are copied.
   */
  readonly name?: string | undefined;
  /**
   * Whether triggers and tables are created where they are missing. Default true. If not, run the
   * statements of `ddl()` yourself.
   */
  readonly install?: boolean | undefined;
  /** Default true. Pass false to run it with `whileLeader`. */
  readonly start?: boolean | undefined;
  /**
   * How changes are found. `triggers` note every change. `timestamps` needs no more than the right
   * to read, but each table must have a column with the time of the last write, which the server
   * sets, and an index that begins with it. Default `triggers`.
   */
  readonly capture?: 'triggers' | 'timestamps' | undefined;
  /**
   * Whether each transaction at the source wakes the replication, so that a change arrives within
   * milliseconds. PostgreSQL then commits the transactions that change these tables one after
   * another, and one more connection is used. Only for triggers in PostgreSQL. Default false.
   */
  readonly notify?: boolean | undefined;
  /**
   * With timestamps, and for MariaDB and MySQL, whose triggers do not notice `truncate`: how often
   * to look for deleted rows, in ms, which means comparing all keys. Default 1 hour.
   */
  readonly sweepMs?: number | undefined;
  /**
   * With timestamps: how long transactions may take if the role is not a member of
   * `pg_read_all_stats`, in ms. Changes of longer ones are missed. Default 60 000.
   */
  readonly overlapMs?: number | undefined;
  /**
   * What becomes of rows that only the target has when a table is copied: `sweep` deletes them,
   * `keep` leaves them. Default `sweep`.
   */
  readonly deletes?: 'sweep' | 'keep' | undefined;
  /**
   * What happens when changes have been lost, because a database was restored from a backup, or the
   * replication was off for a week: `resync` copies the tables again, `stop` stops. Default
   * `resync`.
   */
  readonly onLost?: 'resync' | 'stop' | undefined;
  /**
   * Accepts a smaller fencing token than before. Pass true once when a new cluster has replaced the
   * old one. Default false.
   */
  readonly takeOver?: boolean | undefined;
  /**
   * How long to wait before asking an idle source again, in ms. Default 100, with timestamps 1000.
   */
  readonly pollMs?: number | undefined;
  /** How many rows a copy may read in a second. Changes are not limited. Default: no limit. */
  readonly maxRowsPerSecond?: number | undefined;
  /**
   * When tables may be copied, such as `['01:00', '05:00']`, in the time zone of this process. The
   * first copy waits as well. Changes are applied at any time. Default: always.
   */
  readonly between?: readonly [from: string, to: string] | undefined;
  /**
   * How often all tables are copied again, in ms, which repairs what no trigger has noticed. With
   * 86 400 000, that is at midnight UTC. It is left out while a copy is under way. Default: never.
   */
  readonly copyEveryMs?: number | undefined;
  /** Default: nothing is logged. */
  readonly logger?: Logger | undefined;
  /** Default: the system's. */
  readonly clock?: Clock | undefined;
}

const HOUR_MS = 3_600_000;

/** A database, or what does its work. */
function databaseOr(...methods: readonly string[]): Rule {
  const [database, own] = [withMethods('connect'), withMethods(...methods)];
  const sqlite = withMethods('transact');
  return {
    accepted: `a database, as fromPg returns it, or ${own.accepted}`,
    accepts: (value) => [database, sqlite, own].some((each) => each.accepts(value)),
  };
}

const RULES: Rules = {
  from: databaseOr(
    ...['describe', 'open', 'read', 'readPage', 'readRows', 'findMissing', 'release', 'forget'],
  ),
  to: databaseOr('prepare', 'open', 'apply', 'readKeys', 'readRejected', 'forget'),
  tables: { accepted: 'a list of tables', accepts: Array.isArray },
  name: TEXT,
  install: BOOLEAN,
  start: BOOLEAN,
  capture: oneOf('triggers', 'timestamps'),
  notify: BOOLEAN,
  sweepMs: wholeNumber(1000),
  overlapMs: wholeNumber(0),
  deletes: oneOf('sweep', 'keep'),
  onLost: oneOf('resync', 'stop'),
  takeOver: BOOLEAN,
  pollMs: wholeNumber(1, 3_600_000),
  maxRowsPerSecond: wholeNumber(1),
  between: BETWEEN,
  copyEveryMs: wholeNumber(1000),
  logger: LOGGER,
  clock: CLOCK,
};

/**
 * Keeps tables of one database equal to those of another one: copies the rows, then
 * follows every change. Rejects with ERR_SCHEMA or ERR_DATABASE if the tables do not fit or a
 * database cannot be reached; later, it tries again by itself.
 */
export async function syncTables(options: SyncTablesOptions): Promise<TableSync> {
  checkOptions('syncTables', options, RULES);
  const { clock = systemClock, install = true, takeOver = false } = options;
  const logger = guardLogger(options.logger ?? silentLogger);
  const tables = readTableOptions(options.tables);
  const isMysql = isMysqlDatabase(options.from);
  const source = sourceOf(options, tables, { clock, install, logger });
  const sink = sinkOf(options, { tables, install, takeOver, isExact: !isMysql });
  const { signal } = new AbortController();
  const description = await source.describe(signal);
  await sink.prepare(description, signal);
  const stream = options.name ?? nameStream(description, tables);
  const isTimed = options.capture === 'timestamps';
  const { sweepMs = HOUR_MS, pollMs = isTimed ? 1000 : 100 } = options;
  const isSwept = options.deletes !== 'keep';
  const sync = new TableSync({
    ...{ source, sink, stream, clock, logger, pollMs, pace: new CopyPace(clock, options) },
    ...{ firstPhase: isSwept ? 'sweep' : 'rows', isResynced: options.onLost !== 'stop' },
    sweepMs: isSwept && (isTimed || isMysql) ? sweepMs : undefined,
    tables: tables.map(({ name }) => name),
    copies: sink instanceof SqlSink && source instanceof TableReader ? source : undefined,
    ddl: async (each) => ({
      source: (await source.ddl?.(each)) ?? '',
      target: (await sink.ddl?.(each)) ?? '',
    }),
  });
  if (options.start !== false) await sync.start();
  return sync;
}

function isMysqlDatabase(database: object): boolean {
  return 'dialect' in database && database.dialect === 'mysql';
}

function sinkOf(
  { capture, clock = systemClock, from, to }: SyncTablesOptions,
  options: Omit<MysqlSinkOptions, 'database'>,
): ChangeSink {
  if ('transact' in to) {
    return new SqliteSink({ ...options, database: to, clock, isExact: 'transact' in from });
  }
  if (!('connect' in to)) {
    if (to instanceof RedisEventSink && capture === 'timestamps') {
      throw invalidOption('syncTables: capture', capture, 'triggers, for a RedisEventSink');
    }
    return to;
  }
  const all = { ...options, database: to };
  return isMysqlDatabase(to) ? new MysqlSink(all) : new SqlSink(all);
}

function sourceOf(
  { capture, from, notify = false, overlapMs = 60_000, to }: SyncTablesOptions,
  tables: readonly TableMapping[],
  { clock, install, logger }: { clock: Clock; install: boolean; logger: Logger },
): ChangeSource {
  const isPostgres = 'connect' in from && !isMysqlDatabase(from);
  if (notify && (!isPostgres || capture === 'timestamps')) {
    throw invalidOption('syncTables: notify', notify, 'true only for triggers in PostgreSQL');
  }
  const { deletedColumn } = tables.find((table) => table.deletedColumn !== undefined) ?? {};
  if (deletedColumn !== undefined && !isPostgres) {
    throw invalidOption('syncTables: deletedColumn', deletedColumn, 'given only for PostgreSQL');
  }
  if ('transact' in from) {
    if (capture === 'timestamps') {
      throw invalidOption('syncTables: capture', capture, 'triggers, for SQLite');
    }
    const isExact = 'transact' in to;
    return new SqliteSource({ database: from, tables, install, clock, isExact });
  }
  if (!('connect' in from)) return from;
  const database = from;
  if (database.dialect === 'mysql') {
    if (capture === 'timestamps') {
      throw invalidOption('syncTables: capture', capture, 'triggers, for MariaDB and MySQL');
    }
    if (!install)
      throw invalidOption('syncTables: install', install, 'true, for MariaDB and MySQL');
    return new MysqlSource({ database, tables, clock });
  }
  if (capture === 'timestamps') {
    return new IncrementalSource({ database, tables, overlapMs, logger });
  }
  const isPacked = 'connect' in to && !isMysqlDatabase(to);
  return new TriggerTableSource({ database, tables, install, isPacked, notify, clock, logger });
}

/** The same on every member, and another one for other tables. */
function nameStream(
  { database, tables }: SourceDescription,
  mappings: readonly TableMapping[],
): string {
  const names = tables.map(({ fullName, name }) => {
    const target = mappings.find((mapping) => mapping.name === name)?.target ?? name;
    return target === name ? fullName : `${fullName} to ${target}`;
  });
  return `${database}: ${names.sort().join(', ')}`;
}
