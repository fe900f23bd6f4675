// Chooses the sink for the option `to`.

import type { ChangeSink, Clock, Logger } from '../contracts/index.ts';
import { invalidOption } from '../host/index.ts';
import { MysqlSink } from './mysql/mysql-sink.ts';
import { SqlSink } from './postgres/sql-sink.ts';
import { RedisEventSink } from './redis/redis-event-sink.ts';
import { isMysqlDatabase } from './shared/sql-database.ts';
import type { TableMapping } from './shared/table-options.ts';
import { SqliteSink } from './sqlite/sqlite-sink.ts';
import type { SyncTablesOptions } from './sync-tables-options.ts';

export function createSink(
  { capture, from, takeOver = false, to }: SyncTablesOptions,
  tables: readonly TableMapping[],
  { clock, install }: { clock: Clock; install: boolean; logger: Logger },
): ChangeSink {
  const options = { tables, install, takeOver, isExact: !isMysqlDatabase(from) };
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

/** Whether the sink takes rows in the format of PostgreSQL's `copy`. */
export function takesCopiedRows(sink: ChangeSink): boolean {
  return sink instanceof SqlSink;
}
