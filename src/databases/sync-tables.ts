// The entry to this folder: builds a source, a sink and the pipeline between them.

import type {
  ChangeSink,
  ChangeSource,
  Clock,
  Logger,
  SuspendedTable,
} from '../contracts/index.ts';
import { guardLogger, systemClock } from '../host/index.ts';
import { checkArgument, checkOptions } from '../lib/check-arguments.ts';
import { createSink, takesCopiedRows } from './create-sink.ts';
import { createSource } from './create-source.ts';
import { KvSink } from './kv/kv-sink.ts';
import { BinlogSource } from './mysql/binlog/binlog-source.ts';
import { BinlogProbe, MysqlProbe } from './mysql/mysql-probe.ts';
import { MysqlSource } from './mysql/mysql-source.ts';
import { type CheckedSetup, checkSetup } from './pipeline/check-setup.ts';
import { CopyPace } from './pipeline/copy-pace.ts';
import { TableSync } from './pipeline/table-sync.ts';
import { PostgresProbe } from './postgres/postgres-probe.ts';
import { TableReader } from './postgres/source/table-reader.ts';
import { selectTables, type TableSelection } from './select-tables.ts';
import type { ConvertedColumn } from './shared/converters.ts';
import type { DatabaseProbe } from './shared/database-probe.ts';
import { detectSilence } from './shared/detect-silence.ts';
import { isMysqlDatabase } from './shared/sql-database.ts';
import { SqlSink } from './sink/sql-sink.ts';
import { readersOf } from './source-readers.ts';
import { SqliteProbe } from './sqlite/sqlite-probe.ts';
import {
  REQUIRED_RULES,
  SYNC_TABLES_RULES,
  type SyncTablesOptions,
} from './sync-tables-options.ts';

const HOUR_MS = 3_600_000;

/**
 * Replicates tables from one database to another by change data capture: copies the existing rows,
 * then follows every change. Rejects with ERR_SCHEMA or ERR_DATABASE if the tables do not match or
 * a database cannot be reached. After the start, it retries automatically.
 *
 * ```js
 * const sync = await syncTables({ from: fromPg(shop), to: fromPg(reports), tables: ['orders'] });
 * await sync.caughtUp();
 * ```
 *
 * @category Building blocks
 */
export async function syncTables(given: SyncTablesOptions): Promise<TableSync> {
  checkOptions('syncTables', given, SYNC_TABLES_RULES);
  for (const [name, rule] of Object.entries(REQUIRED_RULES)) {
    checkArgument(`syncTables: ${name}`, Reflect.get(given, name), rule);
  }
  const { clock = systemClock, from, install = true, to } = given;
  const logger = guardLogger(given.logger);
  const options = {
    ...given,
    from: 'connect' in from ? detectSilence(from, { clock, logger }) : from,
    to: 'connect' in to ? detectSilence(to, { clock, logger }) : to,
  };
  const { all, tables } = await selectTables(options, { clock, logger });
  const source = createSource(options, tables, { clock, install, logger });
  const sink = createSink(options, tables, { clock, install, logger });
  const ends = { source, sink, tables, all, clock, logger };
  const { checked, sync } = await assembleStream(options, ends);
  if (options.start !== false) await sync.start(checked);
  return sync;
}

interface StreamEnds extends TableSelection {
  readonly source: ChangeSource;
  readonly sink: ChangeSink;
  readonly clock: Clock;
  readonly logger: Logger;
  /** See `OpenParts`. */
  readonly findNarrowed?: () => readonly SuspendedTable[];
}

export interface AssembledStream {
  readonly sync: TableSync;
  readonly checked: CheckedSetup;
}

/** Checks both ends, and builds the pipeline between them without starting it. */
export async function assembleStream(
  options: SyncTablesOptions,
  { all, clock, findNarrowed, logger, sink, source, tables }: StreamEnds,
): Promise<AssembledStream> {
  const isMysql = isMysqlDatabase(options.from);
  const { signal } = new AbortController();
  const hasZeroDates = isMysql && 'connect' in options.to && !isMysqlDatabase(options.to);
  const onZeroDate = hasZeroDates ? warnOfZeroDates(logger) : undefined;
  const shownZone = sink instanceof SqlSink ? sink.shownZone.bind(sink) : undefined;
  const converters = { tables, convertsKeys: sink instanceof SqlSink, onZeroDate, shownZone };
  const isSwept = options.deletes !== 'keep';
  const naming = { name: options.name, isAll: all !== undefined };
  // With `deletes: 'keep'`, rows that the source has deleted may stay anyway.
  const accepting = (['sweepMs', 'overlapMs', 'copyEveryMs'] as const).filter(
    (option) => options[option] !== undefined || (option === 'sweepMs' && !isSwept),
  );
  const setup = { source, sink, tables, ...naming, converters, isSwept, accepting };
  const checked = await checkSetup(setup, signal);
  const { stream } = checked;
  const { onLost } = options;
  const isTimed = options.capture === 'timestamps';
  const { sweepMs = isTimed ? HOUR_MS : undefined, pollMs = isTimed ? 1000 : 100 } = options;
  const { from } = options;
  const hasTriggers = !isTimed && ('connect' in from || 'transact' in from);
  const isLogged = source instanceof BinlogSource && 'connect' in from;
  const probe = isLogged ? new BinlogProbe(from) : createProbe(from, clock);
  const sync = new TableSync({
    source,
    sink,
    stream,
    tables,
    all,
    clock,
    logger,
    accepting,
    converters,
    probes: { source: probe, target: createProbe(options.to, clock) },
    readers: hasTriggers ? readersOf(from, clock, logger) : undefined,
    pollMs,
    pace: new CopyPace(clock, options),
    firstPhase: isSwept ? 'sweep' : 'rows',
    onLost,
    findNarrowed,
    finisher: sink instanceof SqlSink ? sink : undefined,
    owner:
      sink instanceof SqlSink
        ? undefined
        : { deletes: options.deletes, places: placesIn(sink, tables) },
    // A replaced stream that comes back needs a copy with a sweep.
    replaceStreams:
      isSwept && onLost !== 'stop' && source instanceof MysqlSource && sink instanceof SqlSink
        ? async (each) => source.replace(await sink.readReplacedCursors(each), each)
        : undefined,
    sweepMs: isSwept && (isTimed || isMysql) ? sweepMs : undefined,
    copies: takesCopiedRows(sink) && source instanceof TableReader ? source : undefined,
    ddl: async (each) => ({
      source: (await source.ddl?.(each)) ?? '',
      target: (await sink.ddl?.(each)) ?? '',
    }),
  });
  return { sync, checked };
}

function placesIn(sink: ChangeSink, tables: StreamEnds['tables']): ReadonlyMap<string, string> {
  const placeOf = (table: string) => (sink instanceof KvSink && sink.namespaceOf(table)) || table;
  return new Map(tables.map(({ name }) => [name, placeOf(name)]));
}

/** Warns once for each column. */
function warnOfZeroDates(logger: Logger): (column: ConvertedColumn) => void {
  const warned = new Set<string>();
  return ({ name, table }) => {
    const fact = `column ${name} of table ${table} has zero dates, which become null in PostgreSQL`;
    if (!warned.has(fact)) logger.warn({ table }, `${fact}; the option convert can choose a date`);
    warned.add(fact);
  };
}

/** Returns undefined for a source or sink that is not a database. */
function createProbe(
  side: SyncTablesOptions['from' | 'to'],
  clock: Clock,
): DatabaseProbe | undefined {
  if ('transact' in side) return new SqliteProbe(side, clock);
  if (!('connect' in side)) return undefined;
  return isMysqlDatabase(side) ? new MysqlProbe(side) : new PostgresProbe(side);
}
