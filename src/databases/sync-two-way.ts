// The entry to two-way tables: builds a stream for each direction, with versions on their rows.
import { guardLogger, systemClock } from '../host/index.ts';
import {
  checkArgument,
  checkOptions,
  oneOf,
  type Rule,
  type Rules,
  TEXT,
  withMethods,
} from '../lib/check-arguments.ts';
import { postgresInspector } from './postgres/source/postgres-inspector.ts';
import { detectSilence } from './shared/detect-silence.ts';
import { isMysqlDatabase, type SqlDatabase } from './shared/sql-database.ts';
import { readTableOptions } from './shared/table-options.ts';
import { TWO_WAY_PREFIX } from './sink/registry.ts';
import { SqlSink } from './sink/sql-sink.ts';
import { type AssembledStream, assembleStream } from './sync-tables.ts';
import { SYNC_TABLES_RULES, type SyncTablesOptions } from './sync-tables-options.ts';
import { checkDatabase, checkPair, type PairSide } from './two-way/check-pair.ts';
import type { TwoWayRule } from './two-way/row-version.ts';
import { twoWayDialect } from './two-way/two-way-dialect.ts';
import { TwoWaySync } from './two-way/two-way-sync.ts';
import { VersionedSource } from './two-way/versioned-source.ts';

/** Options for `syncTwoWay`. Those that `syncTables` has too apply to both directions. */
export interface SyncTwoWayOptions
  extends Pick<
    SyncTablesOptions,
    'name' | 'start' | 'notify' | 'takeOver' | 'pollMs' | 'maxRowsPerSecond' | 'logger' | 'clock'
  > {
  /** `fromPg(pool)`. */
  readonly primary: SqlDatabase;
  /** `fromPg(pool)`, for another database. */
  readonly secondary: SqlDatabase;
  /** The names of tables that have the same columns and the same key in both databases. */
  readonly tables: readonly string[];
  /**
   * The rule for a row that both databases have written before either had the other's write:
   * `newerWins` keeps the later write, and `primaryWins` that of the primary.
   */
  readonly conflicts: TwoWayRule;
  /**
   * What becomes of two different rows that got the same key independently: `reject` keeps both,
   * and `rejected()` lists them. `resolve` treats them as a conflict, in which one row is lost; of
   * two that are older than the replication, the primary's wins. Default `reject`.
   */
  readonly collisions?: 'reject' | 'resolve' | undefined;
}

const POSTGRES: Rule = {
  accepted: 'fromPg(pool), because only PostgreSQL can have two-way tables',
  // A pool of `pg` has `connect` too, but no label.
  accepts: (value) =>
    withMethods('connect').accepts(value) &&
    'label' in Object(value) &&
    !isMysqlDatabase(value as object),
};
const REQUIRED: Rules = {
  primary: POSTGRES,
  secondary: POSTGRES,
  tables: {
    accepted: 'a list of table names, with at least one and with each once',
    accepts: (value) =>
      Array.isArray(value) &&
      value.length > 0 &&
      value.every(TEXT.accepts) &&
      new Set(value).size === value.length,
  },
  conflicts: oneOf('newerWins', 'primaryWins'),
};
const SHARED = /^(name|start|notify|takeOver|pollMs|maxRowsPerSecond|logger|clock)$/;
const RULES: Rules = {
  ...REQUIRED,
  collisions: oneOf('reject', 'resolve'),
  ...Object.fromEntries(Object.entries(SYNC_TABLES_RULES).filter(([name]) => SHARED.test(name))),
};

/**
 * Replicates tables between two PostgreSQL databases that are both written. If both write the same
 * row at once, one write wins in both, and the other one is lost. Rejects with ERR_SCHEMA or
 * ERR_DATABASE if the tables do not match or a database cannot be reached.
 *
 * ```js
 * const [primary, secondary] = [fromPg(europe), fromPg(america)];
 * const sync = await syncTwoWay({ primary, secondary, tables: ['users'], conflicts: 'newerWins' });
 * await sync.caughtUp();
 * ```
 */
export async function syncTwoWay(options: SyncTwoWayOptions): Promise<TwoWaySync> {
  checkOptions('syncTwoWay', options, RULES);
  for (const [name, rule] of Object.entries(REQUIRED)) {
    checkArgument(`syncTwoWay: ${name}`, Reflect.get(options, name), rule);
  }
  const { signal } = new AbortController();
  const fromPrimary = await assembleDirection(options, true, signal);
  const fromSecondary = await assembleDirection(options, false, signal);
  const directions = [fromPrimary, fromSecondary];
  await checkPair(fromPrimary, fromSecondary, guardLogger(options.logger), signal);
  for (const { source } of directions) await source.install(signal);
  const sync = new TwoWaySync(fromPrimary.sync, fromSecondary.sync, options.clock ?? systemClock);
  if (options.start === false) return sync;
  try {
    for (const { checked, sync: stream } of directions) await stream.start(checked);
  } catch (error) {
    await sync.close();
    throw error;
  }
  return sync;
}

interface TwoWayDirection extends AssembledStream, PairSide {
  readonly source: VersionedSource;
}

async function assembleDirection(
  { collisions, conflicts: rule, primary, secondary, ...shared }: SyncTwoWayOptions,
  isPrimary: boolean,
  signal: AbortSignal,
): Promise<TwoWayDirection> {
  const { clock = systemClock, notify = false, takeOver = false } = shared;
  const logger = guardLogger(shared.logger);
  const from = detectSilence(isPrimary ? primary : secondary, { clock, logger });
  const to = detectSilence(isPrimary ? secondary : primary, { clock, logger });
  const [identity] = await Promise.all([checkDatabase(from, signal), checkDatabase(to, signal)]);
  const tables = readTableOptions(shared.tables);
  const common = { tables, install: true, logger };
  const source = new VersionedSource(
    { ...common, database: from, notify, clock, isPacked: false },
    { rule, isPrimary },
    to,
  );
  const name = shared.name ?? `${identity}: ${shared.tables.toSorted().join(', ')}`;
  const rules = { isFromPrimary: isPrimary, resolvesCollisions: collisions === 'resolve' };
  const sink = new SqlSink(twoWayDialect(to, rules, clock), {
    ...common,
    get tables() {
      return source.mappings;
    },
    source: postgresInspector(from),
    takeOver,
    writeAs: 'replica',
    isTwoWay: true,
  });
  // Versions decide each row, so a copy from a restored database takes nothing back.
  const stream = { ...shared, from, to, name: TWO_WAY_PREFIX + name, onLost: 'resync' as const };
  const ends = { source, sink, tables, clock, logger, findNarrowed: () => source.narrowed };
  const assembled = await assembleStream(stream, ends);
  const alter = source.alter.bind(source);
  return { ...assembled, source, database: from, tables: source.described, alter };
}
