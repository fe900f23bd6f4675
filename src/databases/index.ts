/**
 * Tables that stay in step: copies tables from one database to another one, and follows every
 * change.
 *
 * @module
 */

export type {
  Batch,
  Cascade,
  Change,
  ChangedRows,
  ChangeSink,
  ChangeSource,
  ColumnShape,
  ColumnValue,
  OpenedSource,
  PageQuery,
  RejectedRow,
  Row,
  RowKey,
  SourceDescription,
  StreamPosition,
  TableShape,
} from '../contracts/index.ts';
export {
  type DualWrite,
  DualWriter,
  type DualWriterOptions,
  type ReadDifference,
  type ShadowReads,
} from './dual-writer.ts';
export {
  fromPg,
  type PgClient,
  type PgNotification,
  type PgPool,
  type PgQuery,
  type PgResult,
} from './from-pg.ts';
export type { HostPool, HostWork } from './host-transaction.ts';
export { KvSink, type KvSinkOptions } from './kv/kv-sink.ts';
export { KvSource, type KvSourceOptions } from './kv/kv-source.ts';
export {
  fromMysql2,
  type Mysql2Connection,
  type Mysql2Pool,
  type Mysql2Query,
} from './mysql/from-mysql2.ts';
export {
  type DatabaseSession,
  ReadWriteRouter,
  type ReadWriteRouterOptions,
  type RoutedReadOptions,
  type RoutedWrite,
  type RoutedWriteOptions,
} from './read-write-router.ts';
export type { RedisClient } from './redis/redis-client.ts';
export { RedisEventSink, type RedisEventSinkOptions } from './redis/redis-event-sink.ts';
export {
  RedisEventSource,
  type RedisEventSourceOptions,
  type RedisEvents,
  type RedisEventsOptions,
} from './redis/redis-event-source.ts';
export type {
  CopiedLines,
  SqlConnection,
  SqlCopy,
  SqlDatabase,
  SqlParameter,
  SqlResult,
} from './sql-database.ts';
export {
  fromSqlite,
  type SqliteConnection,
  type SqliteDatabase,
  type SqliteDriver,
  type SqliteStatement,
  type SqliteValue,
} from './sqlite/from-sqlite.ts';
export type { SyncWaitOptions } from './sync-requests.ts';
export type { SyncError, SyncState, SyncStatus } from './sync-status.ts';
export { type SyncTablesOptions, syncTables } from './sync-tables.ts';
export { type KeyValues, type TableMap, type TableMapOptions, tableMap } from './table-map.ts';
export type { TableOptions } from './table-options.ts';
export type { SyncLeadership, SyncStatements, TableSync } from './table-sync.ts';
