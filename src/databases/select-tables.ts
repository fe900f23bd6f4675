// Turns the option `tables` into a list. `'all'` stands for the tables that the source has now.
import type { Clock, Logger, SuspendedTable } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { invalidOption, silentLogger } from '../host/index.ts';
import { createSource } from './create-source.ts';
import { listMysqlTables } from './mysql/list-tables.ts';
import { listPostgresTables } from './postgres/list-tables.ts';
import type { CatalogEntry } from './shared/catalog-entry.ts';
import { isMysqlDatabase } from './shared/sql-database.ts';
import { type AllTables, readTableOptions, type TableMapping } from './shared/table-options.ts';
import { withConnection } from './shared/transaction.ts';
import { listSqliteTables } from './sqlite/list-tables.ts';
import { inSqlite } from './sqlite/sqlite-error.ts';
import type { SyncTablesOptions } from './sync-tables-options.ts';

export interface TableSelection {
  readonly tables: readonly TableMapping[];
  /** Undefined if the tables were listed by the host. */
  readonly all?: AllTables | undefined;
}

export async function selectTables(
  options: SyncTablesOptions,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): Promise<TableSelection> {
  const { constants, convert, except = [], from, tables } = options;
  if (tables !== 'all') {
    if (options.except === undefined)
      return { tables: readTableOptions(tables, constants, convert) };
    throw invalidOption('syncTables: except', except, "given only with tables: 'all'");
  }
  const { signal } = new AbortController();
  const found = await listTables(from, clock, signal);
  // A misspelled name would let a table through that was meant to stay behind.
  const unknown = except.find((name) => !found.some((entry) => entry.name === name));
  if (unknown !== undefined) {
    const names = found.map(({ name }) => name).join(', ');
    throw invalidOption('syncTables: except', unknown, `a table of the source: ${names}`);
  }
  const wanted = found.filter(({ name }) => !except.includes(name));
  const skipped = await findUnfit(options, wanted, clock, signal);
  const names = wanted.flatMap(({ name }) => (skipped.some((it) => it.table === name) ? [] : name));
  if (names.length === 0) {
    const reasons = skipped.map(({ reason }) => `; ${reason}`).join('');
    throw new CoxswainError('ERR_SCHEMA', `syncTables: the source has no table to take${reasons}`);
  }
  for (const { reason, table } of skipped) {
    logger.warn({ table }, `syncTables: ${table} is not replicated: ${reason}`);
  }
  const findOmitted = async (each: AbortSignal) => {
    const now = (await listTables(from, clock, each)).map(({ name }) => name);
    return now.filter((name) => !names.includes(name) && !except.includes(name));
  };
  return { tables: readTableOptions(names, constants, convert), all: { skipped, findOmitted } };
}

async function listTables(
  from: SyncTablesOptions['from'],
  clock: Clock,
  signal: AbortSignal,
): Promise<readonly CatalogEntry[]> {
  if ('transact' in from) return inSqlite(from, 'read', { clock, signal }, listSqliteTables);
  if (!('connect' in from)) return (await from.describe(signal)).tables;
  return withConnection(from, signal, isMysqlDatabase(from) ? listMysqlTables : listPostgresTables);
}

/** Lets a source describe the tables, which installs nothing, and returns those that it refuses. */
async function findUnfit(
  options: SyncTablesOptions,
  entries: readonly CatalogEntry[],
  clock: Clock,
  signal: AbortSignal,
): Promise<readonly SuspendedTable[]> {
  const barred = entries.flatMap(({ name, obstacle }) =>
    obstacle === undefined ? [] : [{ table: name, reason: `table ${name} ${obstacle}` }],
  );
  const names = entries.flatMap(({ name, obstacle }) => (obstacle === undefined ? name : []));
  if (names.length === 0) return barred;
  // With `install: false`, triggers that are still missing are no fault of a table.
  const parts = {
    clock,
    logger: silentLogger,
    install: true,
    ignoresTriggers: options.install === false,
  };
  const source = createSource(options, readTableOptions(names), parts);
  const { suspended = [] } = await source.describe(signal, { isPartial: true });
  return [...barred, ...suspended];
}
