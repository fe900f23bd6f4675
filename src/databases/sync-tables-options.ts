// The options of `syncTables`, and their rules.
import type { ChangeSink, ChangeSource, Clock, Logger } from '../contracts/index.ts';
import {
  BOOLEAN,
  CLOCK,
  guard,
  LOGGER,
  oneOf,
  type Rule,
  type Rules,
  TEXT,
  wholeNumber,
  withMethods,
} from '../lib/check-arguments.ts';
import { BETWEEN } from './pipeline/copy-pace.ts';
import { CONVERTERS, type Converters } from './shared/converters.ts';
import type { SqlDatabase } from './shared/sql-database.ts';
import { CONSTANTS, type TableOptions } from './shared/table-options.ts';
import type { SqliteDatabase } from './sqlite/from-sqlite.ts';

/** Options for `syncTables`. */
export interface SyncTablesOptions {
  /**
   * The database that is followed, `fromPg(pool)`, `fromMysql2(pool)` or `fromSqlite(database)`, or
   * a source of your own.
   */
  readonly from: SqlDatabase | SqliteDatabase | ChangeSource;
  /**
   * The target: `fromPg(pool)`, `fromMysql2(pool)` or `fromSqlite(database)`, or a sink of your
   * own, such as one for a search index.
   */
  readonly to: SqlDatabase | SqliteDatabase | ChangeSink;
  /**
   * The names of the tables, or an object for each that has another name or fewer columns. `'all'`
   * takes every table that the source has at the start; `status().skipped` names those that it
   * cannot take.
   */
  readonly tables: readonly (string | TableOptions)[] | 'all';
  /** With `tables: 'all'`, the names of the tables to leave out. Default: none. */
  readonly except?: readonly string[];
  /**
   * The name under which the target stores the stream's cursor. Default: derived from the source
   * and the tables, so another list of tables is another stream. With a name, only added tables are
   * copied.
   */
  readonly name?: string | undefined;
  /**
   * Whether triggers and tables are created where they are missing. Default true. If not, run the
   * statements of `ddl()` yourself.
   */
  readonly install?: boolean | undefined;
  /**
   * Whether tables that the target lacks are created. After their first copy, they get the
   * defaults, indexes and foreign keys of the source. Default false.
   */
  readonly createTables?: boolean | undefined;
  /**
   * `replica` writes rows without running the target's triggers and foreign keys, `origin` as an
   * application does. Default: an existing stream keeps its mode. A new one writes as a replica if
   * the role may, and the target has no trigger or foreign key that the source lacks.
   */
  readonly writeAs?: 'replica' | 'origin' | undefined;
  /**
   * Changes values on their way, in all tables: `{ createdAt: 'unixMs' }` converts each column of
   * that name, and a function gets every value outside the key. A column whose two types are
   * ambiguous needs a converter of its own. Default: values stay as they are, but
   * zero dates from MariaDB and MySQL become null in PostgreSQL.
   */
  readonly convert?: Converters | undefined;
  /**
   * Adds columns with fixed values to the key of each table in an SQL target, as in
   * `{ shop: 'north' }`. Sources whose keys overlap can then fill one table, because the stream
   * writes, deletes and compares only the rows with its own values. Default: none.
   */
  readonly constants?: Readonly<Record<string, string | number | bigint>>;
  /** Default true. Pass false to run it with `whileLeader`. */
  readonly start?: boolean | undefined;
  /**
   * How changes are found. `binlog` reads the binary log of MariaDB or MySQL, and is the default
   * there. `triggers`, the default elsewhere, record each change. `timestamps`, in PostgreSQL,
   * needs no more than the permission to read, but each table must have a column with the time of
   * the last write, which the server sets, and an index that begins with it.
   */
  readonly capture?: 'binlog' | 'triggers' | 'timestamps' | undefined;
  /**
   * Whether each transaction at the source wakes the replication, so that a change arrives within
   * milliseconds. PostgreSQL then commits the transactions that change these tables one after
   * another, and one more connection is used. Only for triggers in PostgreSQL. Default false.
   */
  readonly notify?: boolean | undefined;
  /**
   * How often to look for deleted rows, in ms, which means comparing all keys. It accepts that they
   * stay in the target until then: with timestamps and no `deletedColumn`, or after a `truncate` in
   * MariaDB or MySQL with triggers and without the privilege `process`. Default: 1 hour with
   * timestamps, else never.
   */
  readonly sweepMs?: number | undefined;
  /**
   * With timestamps: how long transactions may take, in ms. It is required on a standby, and for a
   * role that is not a member of `pg_read_all_stats`. Changes of longer transactions are missed.
   */
  readonly overlapMs?: number | undefined;
  /**
   * What becomes of rows that only the target has when a table is copied: `sweep` deletes them,
   * `keep` leaves them. Default: they are deleted, but a table that is new to the stream is refused
   * unless it is empty, and so is one whose last start had `keep`.
   */
  readonly deletes?: 'sweep' | 'keep' | undefined;
  /**
   * What happens when changes have been lost: `resync` copies the tables again, and `stop` stops
   * the stream. Default: it stops if the source is another database or may have gone back, as after
   * a restore. It copies if the target was restored, or if the source has removed old changes.
   */
  readonly onLost?: 'resync' | 'stop' | undefined;
  /**
   * Accepts a smaller fencing token than before. Pass true once when a new cluster has replaced the
   * old one. Default false.
   */
  readonly takeOver?: boolean | undefined;
  /** The polling interval while the source is idle, in ms. Default 100, with timestamps 1000. */
  readonly pollMs?: number | undefined;
  /**
   * How many rows a copy may read in a second. Changes are not limited, and a copy reads further
   * rows to keep ahead of them if they exceed half of this rate. Default: no limit.
   */
  readonly maxRowsPerSecond?: number | undefined;
  /**
   * When tables may be copied, such as `['01:00', '05:00']`, in the time zone of this process. The
   * first copy waits as well. Changes are applied at any time. Default: always.
   */
  readonly between?: readonly [from: string, to: string] | undefined;
  /**
   * How often all tables are copied again, in ms, which repairs what no trigger has captured. With
   * 86 400 000, that is at midnight UTC. It is skipped while a copy is under way. It accepts tables
   * in which changes can be missed, such as those in MyISAM. Default: never.
   */
  readonly copyEveryMs?: number | undefined;
  /** Default: warnings, errors and recoveries are printed to stderr. */
  readonly logger?: Logger | undefined;
  /** Default: the system's. */
  readonly clock?: Clock | undefined;
}

/** Accepts a database, or a source or sink with these methods. */
function databaseOr(...methods: readonly string[]): Rule {
  const database = withMethods('connect');
  const own = withMethods(...methods);
  const sqlite = withMethods('transact');
  return {
    accepted: `a database, as fromPg returns it, or ${own.accepted}`,
    accepts: (value) => [database, sqlite, own].some((each) => each.accepts(value)),
  };
}

export const REQUIRED_RULES: Rules = {
  from: databaseOr(
    'describe',
    'open',
    'read',
    'readPage',
    'readRows',
    'findMissing',
    'release',
    'forget',
  ),
  to: databaseOr('prepare', 'open', 'apply', 'readKeys', 'readRejected', 'forget'),
  tables: {
    accepted: "a list of tables, or 'all'",
    accepts: (value) => value === 'all' || Array.isArray(value),
  },
};

export const SYNC_TABLES_RULES: Rules = {
  ...REQUIRED_RULES,
  except: guard({
    accepted: 'a list of table names',
    accepts: (value) => Array.isArray(value) && value.every(TEXT.accepts),
  }),
  name: TEXT,
  install: BOOLEAN,
  createTables: BOOLEAN,
  writeAs: oneOf('replica', 'origin'),
  convert: CONVERTERS,
  constants: guard(CONSTANTS),
  start: BOOLEAN,
  capture: oneOf('binlog', 'triggers', 'timestamps'),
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
