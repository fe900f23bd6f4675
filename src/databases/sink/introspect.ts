// Reads the catalog of the target, and matches it with the source. The result is everything that a
// sink knows about its tables until it is prepared again.
import type { SourceDescription } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { orderTables } from '../shared/order-tables.ts';
import { hashText } from '../shared/sql-text.ts';
import { convertedColumn, convertedTable } from './converted-types.ts';
import type {
  RowWriter,
  SinkDialect,
  SinkSession,
  StreamStore,
  TableLink,
  WriteFault,
} from './dialect.ts';
import {
  explainMissingKey,
  explainOtherCase,
  explainSameTables,
  hasIndexOn,
  matchTable,
  missingTables,
  pairColumns,
  pairKey,
  refuseOverlap,
  schemaError,
} from './match-table.ts';
import {
  addressOf,
  type Feed,
  NO_STREAMS,
  type Registry,
  readRegistry,
  TWO_WAY_PREFIX,
  upstreamOf,
} from './registry.ts';
import {
  keyedByConstants,
  type SourceCatalog,
  type SourceTable,
  type StoredColumn,
  type StoredTable,
  type TargetTable,
} from './schema.ts';
import { localZonesOf } from './time-meanings.ts';
import { type SinkWork, wait } from './work.ts';

export interface IntrospectedSource {
  readonly description: SourceDescription;
  readonly catalog: SourceCatalog | undefined;
  readonly tables: readonly SourceTable[];
}

export interface Introspection<Column extends StoredColumn> {
  readonly source: IntrospectedSource;
  /** See `SourceCatalog.identity`. */
  readonly identity: string;
  /** Parents come before their children. */
  readonly tables: readonly TargetTable<Column>[];
  readonly byName: ReadonlyMap<string, TargetTable<Column>>;
  readonly links: readonly TableLink<Column>[];
  /** The results of `readLayouts`, and the origin of the rows, by the names of the tables. */
  readonly layouts: ReadonlyMap<string, string | undefined>;
  readonly feeds: ReadonlyMap<string, Feed>;
  /** The remedy if the role may not write as a replica. */
  readonly replicaRemedy: string | undefined;
}

/**
 * Throws ERR_SCHEMA if a table cannot take the rows of its source. `known` is the result of
 * `readTables`, if this transaction has called it already.
 */
export function* introspect<Column extends StoredColumn>(
  dialect: SinkDialect<Column>,
  session: SinkSession<Column>,
  source: IntrospectedSource,
  known?: readonly (StoredTable<Column> | undefined)[],
): SinkWork<Introspection<Column>> {
  const { catalog } = session;
  const found = known ?? (yield* wait(catalog.readTables(source.tables.map(targetName))));
  const missing = source.tables.filter((_, at) => found[at] === undefined);
  if (missing.length > 0) {
    throw missingTables(dialect.label, missing, yield* proposeTables(dialect, catalog, missing));
  }
  const matched: TargetTable<Column>[] = [];
  for (const [at, from] of source.tables.entries()) {
    const stored = found[at];
    if (stored !== undefined) matched.push(yield* match(dialect, session, from, stored));
  }
  const identity = yield* wait(catalog.readIdentity());
  const isSameDatabase = identity === source.catalog?.identity;
  const sources = new Set(source.tables.map(({ native }) => native?.id));
  refuseOverlap(matched, ({ stored }) => isSameDatabase && sources.has(stored.id));
  const links = linksOf(matched);
  const tables = orderTables(matched, links);
  const layouts = yield* wait(catalog.readLayouts(tables));
  return {
    source,
    identity,
    tables,
    byName: new Map(tables.map((table) => [table.name, table])),
    links,
    layouts: new Map(tables.map(({ name }, at) => [name, layouts[at]])),
    feeds: feedsOf(dialect, source, tables),
    replicaRemedy: yield* wait(catalog.checkReplica()),
  };
}

function* proposeTables<Column extends StoredColumn>(
  { syntax }: SinkDialect<Column>,
  catalog: SinkSession<Column>['catalog'],
  tables: readonly SourceTable[],
): SinkWork<readonly string[]> {
  return yield* wait(catalog.proposeTables(tables.map((it) => convertedTable(it, syntax.dialect))));
}

export function targetName({ mapping }: SourceTable): string {
  return mapping.target;
}

function* match<Column extends StoredColumn>(
  dialect: SinkDialect<Column>,
  { catalog, rows }: SinkSession<Column>,
  from: SourceTable,
  stored: StoredTable<Column>,
): SinkWork<TargetTable<Column>> {
  const { missing, paired } = pairColumns(dialect, from, stored);
  if (missing.length > 0) {
    const otherCase = explainOtherCase(from, stored, { missing, paired });
    if (otherCase !== undefined) throw schemaError(dialect.label, from, otherCase);
    const columns = missing.map((column) => convertedColumn(column, dialect.syntax.dialect));
    const statements = yield* wait(catalog.proposeColumns(stored, columns));
    const problem = missing.length === 1 ? 'lacks a column' : 'lacks columns';
    const doubt = 'unless a rename or a drop has yet to run in the source, run this';
    throw schemaError(dialect.label, from, `${problem}; ${doubt}: ${statements.join('; ')}`);
  }
  const key = pairKey(from, paired);
  if (!hasIndexOn(stored, key)) {
    const parts = (yield* wait(catalog.readPartitionColumns?.(stored))) ?? [];
    throw schemaError(dialect.label, from, explainMissingKey(dialect, stored, key, parts));
  }
  const table = matchTable(dialect, from, stored, paired);
  const obstacle = yield* wait(catalog.findObstacle(table));
  if (obstacle !== undefined) throw schemaError(dialect.label, from, obstacle);
  const fault = yield* findUnfitConstant(dialect, rows, table);
  if (fault === undefined) return table;
  throw schemaError(dialect.label, from, `cannot hold the option constants: ${fault.message}`);
}

function* findUnfitConstant<Column extends StoredColumn>(
  dialect: SinkDialect<Column>,
  writer: RowWriter<Column>,
  table: TargetTable<Column>,
): SinkWork<WriteFault | undefined> {
  if (table.constants === undefined) return undefined;
  const step = { table: keyedByConstants(table), type: 'delete', rows: [table.constants] } as const;
  const [unfit] = yield* wait(writer.findUnfit(step));
  if (unfit !== undefined) return unfit.fault;
  try {
    yield* wait(writer.readLastKey(table));
    return undefined;
  } catch (error) {
    const fault = dialect.blame(error);
    if (fault?.kind !== 'value') throw error;
    return fault;
  }
}

/** Creates the tables that the target lacks. */
export function* createTables<Column extends StoredColumn>(
  dialect: SinkDialect<Column>,
  { catalog }: SinkSession<Column>,
  tables: readonly SourceTable[],
): SinkWork<void> {
  yield* wait(catalog.lock?.());
  const found = yield* wait(catalog.readTables(tables.map(targetName)));
  const missing = tables.filter((_, at) => found[at] === undefined);
  const statements = missing.length === 0 ? [] : yield* proposeTables(dialect, catalog, missing);
  for (const statement of statements) {
    try {
      yield* wait(catalog.execute(statement));
    } catch (error) {
      const fault = dialect.blame(error);
      if (fault === undefined) throw error;
      const problem = `${dialect.label}: createTables has failed (${fault.message})`;
      const remedy =
        explainSameTables(dialect, missing) ??
        `create the tables yourself: ${statements.join('; ')}`;
      throw new CoxswainError('ERR_SCHEMA', `${problem}; ${remedy}`, { cause: error });
    }
  }
}

function linksOf<Column extends StoredColumn>(
  tables: readonly TargetTable<Column>[],
): readonly TableLink<Column>[] {
  const byId = new Map(tables.map((table) => [table.stored.id, table]));
  return tables.flatMap((child) =>
    child.stored.foreignKeys.flatMap((foreignKey) => {
      const parent = byId.get(foreignKey.parent);
      return parent && foreignKey.child === child.stored.id ? [{ child, parent, foreignKey }] : [];
    }),
  );
}

function feedsOf<Column extends StoredColumn>(
  dialect: SinkDialect<Column>,
  { catalog, description }: IntrospectedSource,
  tables: readonly TargetTable<Column>[],
): ReadonlyMap<string, Feed> {
  const registry = readRegistry(catalog?.cursors ?? new Map());
  const feedOf = (table: TargetTable<Column>): Feed => {
    const { constants, from, stored } = table;
    const id = from.native?.id ?? from.shape.fullName;
    const { where } = from.mapping;
    const terms = typeof where === 'object' ? Object.entries(where).map(String).sort() : where;
    return {
      table: stored.id,
      source: addressOf(catalog?.identity ?? description.database, id),
      filter: terms === undefined ? '' : hashText(JSON.stringify(terms)),
      constants:
        constants &&
        keyedByConstants(table).key.map((each) => [each.name, each.from.constant ?? '']),
      upstream: upstreamOf(registry, id),
      localZones: localZonesOf(dialect, table.columns),
    };
  };
  return new Map(tables.map((table) => [table.name, feedOf(table)]));
}

/**
 * Rows that come back to their origin overwrite what was written there in the meantime, unless both
 * streams compare their versions.
 */
export function refuseLoops(
  database: string,
  { identity, tables }: Pick<Introspection<StoredColumn>, 'identity' | 'tables'>,
  catalog: SourceCatalog | undefined,
  isTwoWay = false,
): void {
  const registry = readRegistry(catalog?.cursors ?? new Map());
  const others = registry.entries.filter(
    ({ stream }) => !(isTwoWay && stream.startsWith(TWO_WAY_PREFIX)),
  );
  for (const { from, stored } of tables) {
    const own = addressOf(identity, stored.id);
    const closing = others.find((entry) =>
      upstreamOf({ ...registry, entries: [entry] }, from.native?.id ?? '').includes(own),
    );
    if (closing === undefined) continue;
    const problem = 'would close a loop, which loses writes; its rows reach the source by';
    const way = isTwoWay ? '' : 'replicate each table in one direction or with syncTwoWay, and ';
    const remedy = `${way}call uninstall() on the other stream`;
    throw schemaError(database, from, `${problem} the stream ${closing.stream}; ${remedy}`);
  }
}

export function* loadRegistry(streams: StreamStore): SinkWork<Registry> {
  return (yield* wait(streams.isInstalled())) ? yield* loadInstalledRegistry(streams) : NO_STREAMS;
}

/** The same, for a caller that knows that the table of cursors exists. */
export function* loadInstalledRegistry(streams: StreamStore): SinkWork<Registry> {
  return readRegistry(yield* wait(streams.readCursors()));
}
