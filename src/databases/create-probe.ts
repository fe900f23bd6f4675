// Chooses the probe for one side of a stream.
import type { Clock } from '../contracts/index.ts';
import { MysqlProbe } from './mysql/mysql-probe.ts';
import { PostgresProbe } from './postgres/postgres-probe.ts';
import type { DatabaseProbe } from './shared/database-probe.ts';
import { isMysqlDatabase } from './shared/sql-database.ts';
import { SqliteProbe } from './sqlite/sqlite-probe.ts';
import type { SyncTablesOptions } from './sync-tables-options.ts';

/** Returns undefined for a source or sink that is not a database. */
export function createProbe(
  side: SyncTablesOptions['from' | 'to'],
  clock: Clock,
): DatabaseProbe | undefined {
  if ('transact' in side) return new SqliteProbe(side, clock);
  if (!('connect' in side)) return undefined;
  return isMysqlDatabase(side) ? new MysqlProbe(side) : new PostgresProbe(side);
}
