// Chooses the source for the option `from`.

import type { ChangeSource, Clock, Logger } from '../contracts/index.ts';
import { invalidOption } from '../host/index.ts';
import { MysqlSource } from './mysql/mysql-source.ts';
import { IncrementalSource } from './postgres/incremental-source.ts';
import { TriggerTableSource } from './postgres/trigger-table-source.ts';
import { isMysqlDatabase } from './shared/sql-database.ts';
import type { TableMapping } from './shared/table-options.ts';
import { SqliteSource } from './sqlite/sqlite-source.ts';
import type { SyncTablesOptions } from './sync-tables-options.ts';

export function createSource(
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
    return new MysqlSource({ database, tables, clock, logger });
  }
  if (capture === 'timestamps') {
    return new IncrementalSource({ database, tables, overlapMs, logger });
  }
  const isPacked = 'connect' in to && !isMysqlDatabase(to);
  return new TriggerTableSource({ database, tables, install, isPacked, notify, clock, logger });
}
