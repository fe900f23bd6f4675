// Writes changed rows into an SQL database. The cursor of the source is a row beside them, which is
// moved in the same transaction, and only by the process that claimed the stream last.
//
// This is the one algorithm for PostgreSQL, MariaDB, MySQL and SQLite; `SinkDialect` has the SQL.

import type {
  Batch,
  Cascade,
  Change,
  ChangeSink,
  Logger,
  PageQuery,
  RejectedRow,
  Row,
  RowKey,
  SourceDescription,
  StreamPosition,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { ConvertedColumn } from '../shared/converters.ts';
import type { PackedBatch } from '../shared/packed-rows.ts';
import { keyRow, rejectedRows } from '../shared/rejected-rows.ts';
import { planSteps, withConstants } from '../shared/steps.ts';
import type { TableMapping } from '../shared/table-options.ts';
import { CreatedTables } from './created-tables.ts';
import type { SinkDialect, SinkSession, TableLink } from './dialect.ts';
import { isByValue, readDisplacedChildren } from './displaced-children.ts';
import {
  createTables,
  type IntrospectedSource,
  type Introspection,
  introspect,
  loadInstalledRegistry,
  loadRegistry,
  refuseLoops,
  targetName,
} from './introspect.ts';
import { findLeftBehind, type LeftTable } from './left-behind.ts';
import { refuseSameNames, sourceTables } from './match-table.ts';
import { checkMeanings, findShownZone, refuseMixedValues } from './meanings.ts';
import { type OwnershipFacts, refuseCutOver, refuseForeignRows } from './ownership.ts';
import { checkConstraints, checkRivals, checkSharedKeys, checkTables } from './preflight.ts';
import { planRefills } from './refill.ts';
import {
  entryName,
  type Feed,
  findFormerLists,
  findRivals,
  isEmpty,
  moveFormerLists,
  NO_STREAMS,
  type Registry,
  type RegistryEntry,
  writeEntry,
} from './registry.ts';
import type { SourceInspector, StoredColumn, WriteMode } from './schema.ts';
import { decideClaim } from './stream-rules.ts';
import { StreamWriter } from './stream-writer.ts';
import { renewFeeds } from './table-marks.ts';
import { type SinkWork, wait } from './work.ts';
import { chooseMode, type ModeFacts, objectToMode } from './write-mode.ts';

export interface SqlSinkOptions {
  readonly tables: readonly TableMapping[];
  /** Undefined if the source is no SQL database. */
  readonly source?: SourceInspector | undefined;
  /** Whether the tables for cursors and rejected rows are created if they are missing. */
  readonly install: boolean;
  /** Takes the stream from a process that has claimed it with a larger token. */
  readonly takeOver: boolean;
  readonly createTables?: boolean | undefined;
  readonly writeAs?: WriteMode | undefined;
  /** What becomes of rows that only the target has. Undefined: a new table must have none. */
  readonly deletes?: 'sweep' | 'keep' | undefined;
  /** Whether a deleted row stays in the target until the next sweep. */
  readonly hasLateDeletes?: boolean | undefined;
  /** Whether the rows have versions, and an opposite stream may exist. */
  readonly isTwoWay?: boolean | undefined;
  readonly logger: Logger;
}

/** The stream's stored settings in the target, once its name is known. */
interface KnownStream {
  readonly name: string;
  /** Undefined for a new stream. */
  readonly mode: WriteMode | undefined;
}

export class SqlSink<Column extends StoredColumn> implements ChangeSink {
  readonly supports: { readonly refusedRows: boolean } = { refusedRows: true };
  readonly #dialect: SinkDialect<Column>;
  readonly #options: SqlSinkOptions;
  readonly #created: CreatedTables<Column>;
  /** The ids of the tables that `finishTables` has yet to look at. */
  #unfinished: readonly string[] = [];
  #schema: Introspection<Column> | undefined;
  #registry: Registry = NO_STREAMS;
  #stream: KnownStream | undefined;
  #brokenConstraints: readonly string[] = [];
  #writer: StreamWriter<Column> | undefined;

  constructor(dialect: SinkDialect<Column>, options: SqlSinkOptions) {
    this.#dialect = dialect;
    this.#options = options;
    const keepsRows = options.deletes === 'keep' || options.hasLateDeletes === true;
    this.#created = new CreatedTables(dialect, { ...options, keepsRows });
  }

  /** Whether it takes rows in the format of PostgreSQL's `copy`. */
  get takesCopiedRows(): boolean {
    return this.#dialect.packCopied !== undefined;
  }

  get #modeFacts(): ModeFacts {
    return {
      wanted: this.#options.writeAs,
      stored: this.#stream?.mode,
      replicaRemedy: this.#schema?.replicaRemedy,
      tables: this.#schema?.tables ?? [],
    };
  }

  /** They are complete once `hasCursor` or `open` has named the stream. */
  get objections(): readonly string[] {
    if (this.#schema === undefined) return [];
    const dialect = this.#dialect;
    const facts = this.#modeFacts;
    const rivals =
      this.#options.deletes === 'keep'
        ? []
        : checkRivals(dialect, this.#schema, this.#registry, this.#stream?.name);
    const triggers = objectToMode(dialect.label, chooseMode(facts), facts);
    return [
      ...triggers,
      ...this.#brokenConstraints,
      ...rivals,
      ...checkTables(dialect, this.#schema),
      ...checkMeanings(
        dialect,
        this.#schema,
        this.#lastFeeds(this.#registry),
        facts.stored !== undefined,
      ),
    ];
  }

  /** The feeds of this stream's last claim. */
  #lastFeeds({ entries }: Registry): readonly Feed[] {
    return entries.find(({ stream }) => stream === this.#stream?.name)?.feeds ?? [];
  }

  /** See `ConversionRules.shownZone`. It is known after `prepare`. */
  shownZone(column: ConvertedColumn): string | undefined {
    return this.#schema && findShownZone(this.#dialect, this.#schema, column);
  }

  /** A replica runs no cascades. */
  get #activeLinks(): readonly TableLink<Column>[] {
    const mode = this.#writer?.mode ?? chooseMode(this.#modeFacts);
    return mode === 'replica' ? [] : (this.#schema?.links ?? []);
  }

  /** See `CascadingSink`. */
  get updateCascades(): readonly Cascade[] {
    return this.#activeLinks.filter(isByValue).map((link) => ({
      parent: link.parent.name,
      child: link.child.name,
      readChildren: (rows, limit, signal) =>
        readDisplacedChildren(this.#dialect, link, rows, limit, signal),
    }));
  }

  get cascades(): readonly Cascade[] {
    const links = this.#activeLinks.filter(({ foreignKey }) => foreignKey.onDelete !== 'refuse');
    return links.map((link) => ({
      parent: link.parent.name,
      child: link.child.name,
      isByValue: isByValue(link),
      readChildren: (keys, limit, signal) =>
        this.#dialect.transact('read', signal, function* ({ rows }) {
          return (
            (yield* wait(rows.readChildren?.(link, withConstants(link.parent, keys), limit))) ?? []
          );
        }),
    }));
  }

  async prepare(description: SourceDescription, signal: AbortSignal): Promise<readonly string[]> {
    const dialect = this.#dialect;
    const [schema, registry] = await this.#inspect(description, signal);
    refuseLoops(dialect.label, schema, schema.source.catalog, this.#options.isTwoWay);
    if (this.#options.writeAs === 'replica' && schema.replicaRemedy !== undefined) {
      const problem = `${dialect.label}: this role may not write as a replica`;
      throw new CoxswainError('ERR_SCHEMA', `${problem}; ${schema.replicaRemedy}`);
    }
    // A column that is added while the stream runs suspends only its own table.
    const before = this.#lastFeeds(registry);
    const [ambiguity] = this.#writer === undefined ? [] : checkMeanings(dialect, schema, before);
    if (ambiguity !== undefined) throw new CoxswainError('ERR_SCHEMA', ambiguity);
    this.#schema = schema;
    this.#registry = registry;
    this.#writer?.use(schema);
    return schema.tables.map(({ name }) => name);
  }

  /** Reads the catalogs of both databases, at the same time where that is possible. */
  async #inspect(
    description: SourceDescription,
    signal: AbortSignal,
  ): Promise<readonly [Introspection<Column>, Registry]> {
    const dialect = this.#dialect;
    const reading = this.#inspectSource(description, signal);
    const ended = Promise.allSettled([reading]);
    try {
      const isCreating = this.#options.createTables === true;
      const early = isCreating || dialect.isSynchronous ? await reading : undefined;
      if (isCreating && early !== undefined) {
        const tables = await this.#created.prepare(early, signal);
        await dialect.transact('origin', signal, (each) => createTables(dialect, each, tables));
      }
      const names = sourceTables(description, this.#options.tables, undefined).map(targetName);
      return await dialect.transact('inspect', signal, function* (session) {
        const found = yield* wait(session.catalog.readTables(names));
        const registry = yield* loadRegistry(session.streams);
        const source = early ?? (yield* wait(reading));
        return [yield* introspect(dialect, session, source, found), registry] as const;
      });
    } finally {
      await ended;
    }
  }

  async #inspectSource(
    description: SourceDescription,
    signal: AbortSignal,
  ): Promise<IntrospectedSource> {
    const names = description.tables.map(({ name }) => name);
    const catalog = await this.#options.source?.readCatalog(names, signal);
    const tables = sourceTables(description, this.#options.tables, catalog);
    for (const table of tables) refuseSameNames(this.#dialect, table);
    return { description, catalog, tables };
  }

  /** Reads what is stored about the stream. Returns true if it has a cursor. */
  async #lookUp(stream: string, signal: AbortSignal): Promise<boolean> {
    const [stored, registry] = await this.#dialect.transact('read', signal, function* (session) {
      const { streams } = session;
      if (!(yield* wait(streams.isInstalled()))) return [undefined, NO_STREAMS] as const;
      const row = yield* wait(streams.readCursor(stream, false));
      return [row, yield* loadInstalledRegistry(streams)] as const;
    });
    const hasCursor = stored?.cursor !== undefined;
    this.#learn(stream, hasCursor, registry);
    return hasCursor;
  }

  async hasCursor(stream: string, signal: AbortSignal): Promise<boolean> {
    const hasCursor = await this.#lookUp(stream, signal);
    const schema = this.#schema;
    // The claim decides. This only keeps a mistake from installing anything. A stream that was cut
    // over passes, so that it can still be uninstalled.
    if (schema !== undefined && !this.#options.isTwoWay) {
      const owners = this.#ownership(stream, hasCursor);
      if (!hasCursor) refuseCutOver(schema, owners);
      await this.#dialect.transact('read', signal, (it) => refuseForeignRows(it, schema, owners));
    }
    const facts = this.#modeFacts;
    const { source } = this.#options;
    // This may read whole tables of the source, and an existing stream lists such rows as rejected.
    this.#brokenConstraints = hasCursor
      ? []
      : await checkConstraints(this.#dialect, facts, source, signal);
    return hasCursor;
  }

  #ownership(stream: string, hasCursor: boolean): OwnershipFacts {
    const { deletes } = this.#options;
    return { database: this.#dialect.label, stream, hasCursor, registry: this.#registry, deletes };
  }

  /** Returns the entries of other streams that have to be stored again. */
  #learn(name: string, hasCursor: boolean, registry: Registry): readonly RegistryEntry[] {
    const entry = registry.entries.find(({ stream }) => stream === name);
    // Earlier builds have always written as the origin.
    this.#stream = { name, mode: hasCursor ? (entry?.writeAs ?? 'origin') : undefined };
    const { feeds, source } = this.#schema ?? {};
    const database = source?.description.database ?? '';
    const moved = moveFormerLists(registry, name, database, [...(feeds?.values() ?? [])]);
    const current = (old: RegistryEntry) => moved.find((it) => it.stream === old.stream) ?? old;
    this.#registry = { ...registry, entries: registry.entries.map(current) };
    return moved;
  }

  async open(
    stream: string,
    fencingToken: number | undefined,
    signal: AbortSignal,
  ): Promise<StreamPosition> {
    const dialect = this.#dialect;
    if (this.#stream?.name !== stream) await this.#lookUp(stream, signal);
    const schema = this.#schema;
    if (schema === undefined) throw misuse('open', 'prepare');
    await this.#install(signal);
    const { position, writer } = await dialect.transact('origin', signal, (session) =>
      this.#claim(session, schema, stream, fencingToken),
    );
    if (position.cursor === undefined) await this.#refuseNewLoop(schema, stream, signal);
    const isFirst = this.#writer === undefined;
    for (const warning of isFirst ? checkSharedKeys(dialect, schema, this.#registry, stream) : []) {
      this.#options.logger.warn({ stream }, warning);
    }
    this.#writer = writer;
    return position;
  }

  async #install(signal: AbortSignal): Promise<void> {
    const dialect = this.#dialect;
    const isInstalled = await dialect.transact('read', signal, ({ streams }) =>
      wait(streams.isInstalled()),
    );
    if (isInstalled) return;
    const problem = `${dialect.label} has no table ${dialect.cursorTable}`;
    const remedy = 'run the statements of ddl().target';
    if (!this.#options.install) throw new CoxswainError('ERR_SCHEMA', `${problem}; ${remedy}`);
    try {
      await dialect.install(signal);
    } catch (error) {
      const fault = dialect.blame(error instanceof CoxswainError ? error.cause : error);
      if (fault?.kind !== 'table') throw error;
      const message = `${problem}, and this role cannot create it (${fault.message})`;
      const ways = `let the role create tables, or ${remedy} and let it write to those tables`;
      throw new CoxswainError('ERR_SCHEMA', `${message}; ${ways}`, { cause: error });
    }
  }

  *#claim(
    session: SinkSession<Column>,
    schema: Introspection<Column>,
    stream: string,
    token: number | undefined,
  ): SinkWork<{ readonly position: StreamPosition; readonly writer: StreamWriter<Column> }> {
    const { catalog, streams } = session;
    const { createTables, deletes, install, logger, takeOver, writeAs } = this.#options;
    const keepsRows = deletes === 'keep';
    yield* wait(streams.addCursor(stream));
    const stored = yield* wait(streams.readCursor(stream, true));
    const cursor = stored?.cursor;
    const registry = yield* loadInstalledRegistry(streams);
    const before = registry.entries.find((entry) => entry.stream === stream);
    const claims = (before?.claims ?? 0) + 1;
    const database = this.#dialect.label;
    const claim = decideClaim({ claims, database, stream }, stored?.fence ?? 0, {
      token,
      takeOver,
    });
    yield* wait(streams.setFence(stream, claim.fencingToken));
    const moved = this.#learn(stream, cursor !== undefined, registry);
    if (!this.#options.isTwoWay) {
      const owners = this.#ownership(stream, cursor !== undefined);
      refuseCutOver(schema, owners);
      yield* refuseForeignRows(session, schema, owners);
    }
    const mode = chooseMode(this.#modeFacts);
    if (install) yield* wait(catalog.setMarks?.(schema.tables, stream));
    const found = yield* wait(catalog.readMarks(schema.tables, stream));
    const marks = new Map(schema.tables.map((table, at) => [table.stored.id, found[at] ?? []]));
    const feeds = renewFeeds(this.#feedsOf(schema), before?.feeds ?? [], marks);
    const unfinished = feeds.filter(({ isFinished, table }) => !isFinished && marks.has(table));
    this.#unfinished = createTables ? unfinished.map(({ table }) => table) : [];
    const own = { stream, writeAs: writeAs ?? this.#stream?.mode ?? mode, feeds, claims };
    yield* wait(streams.addCursor(entryName(stream)));
    for (const entry of [own, ...moved]) {
      yield* wait(streams.setProgress(entryName(entry.stream), writeEntry(entry)));
    }
    const writer = new StreamWriter(this.#dialect, schema, {
      claim,
      mode,
      keepsRows,
      marks,
      logger,
    });
    const rejected = yield* writer.countRejected(session);
    const refill = {
      before: before?.feeds ?? [],
      marks,
      keepsRows,
      fillsEmpty: createTables === true,
      onReplaced: (table: string) => {
        const fact = 'was replaced or rebuilt, and is copied again';
        logger.warn({ table }, `${database}: table ${table} ${fact}`);
      },
    };
    const planned =
      cursor === undefined
        ? undefined
        : yield* planRefills(session, schema, stored?.progress, refill);
    // The new marks must not be stored without the copies that the old ones call for.
    if (planned !== undefined) yield* wait(streams.setProgress(stream, planned));
    const progress = planned ?? stored?.progress;
    return { writer, position: { fencingToken: claim.fencingToken, cursor, progress, rejected } };
  }

  /** A suspended table still has the rows of this stream, so it stays in the registry. */
  #feedsOf(schema: Introspection<Column>): readonly Feed[] {
    const keepsRows = this.#options.deletes === 'keep' || undefined;
    const feeds = [...schema.feeds.values()].map((feed): Feed => ({ ...feed, keepsRows }));
    if (feeds.length === this.#options.tables.length) return feeds;
    const before = this.#lastFeeds(this.#registry);
    return feeds.concat(before.filter(({ table }) => !feeds.some((each) => each.table === table)));
  }

  /** Each of two opposite streams that start at once registers first, and then looks again. */
  async #refuseNewLoop(
    schema: Introspection<Column>,
    stream: string,
    signal: AbortSignal,
  ): Promise<void> {
    const catalog = await this.#options.source?.readCatalog([], signal);
    try {
      refuseLoops(this.#dialect.label, schema, catalog, this.#options.isTwoWay);
    } catch (error) {
      await this.forget(stream, signal);
      throw error;
    }
  }

  /** Returns the cursors of the streams whose place this one has taken. Call it after `open`. */
  async readReplacedCursors(signal: AbortSignal): Promise<readonly string[]> {
    if (this.#schema === undefined) throw misuse('readReplacedCursors', 'prepare');
    const { feeds, source } = this.#schema;
    const { database } = source.description;
    const former = findFormerLists(this.#registry, this.#stream?.name, database, [
      ...feeds.values(),
    ]);
    const cursors: string[] = [];
    for (const name of former) {
      const stored = await this.#dialect.transact('read', signal, ({ streams }) =>
        wait(streams.readCursor(name, false)),
      );
      if (stored?.cursor !== undefined) cursors.push(stored.cursor);
    }
    return cursors;
  }

  async apply(batch: Batch & PackedBatch, signal: AbortSignal): Promise<number> {
    const writer = this.#writer;
    if (writer === undefined) throw misuse('apply', 'open');
    const sorted = refuseMixedValues(this.#dialect, writer.schema, batch.changes);
    const refused = [...(batch.refused ?? []), ...sorted.refused];
    const rejected = await writer.apply({ ...batch, changes: sorted.changes, refused }, signal);
    this.#schema = writer.schema;
    return rejected;
  }

  checkPosition(cursor: string, signal: AbortSignal): Promise<void> {
    const writer = this.#writer;
    if (writer === undefined) throw misuse('checkPosition', 'open');
    return writer.checkPosition(cursor, signal);
  }

  get hasUnfinishedTables(): boolean {
    return this.#unfinished.length > 0;
  }

  /**
   * Adds the defaults, indexes and foreign keys of created tables. Returns true if it has run a
   * statement, after which the stream has to be opened again.
   */
  async finishTables(onStatement: () => void, signal: AbortSignal): Promise<boolean> {
    const writer = this.#writer;
    if (writer === undefined) throw misuse('finishTables', 'open');
    const { schema } = writer;
    const tables = schema.tables.filter(({ stored }) => this.#unfinished.includes(stored.id));
    const gaps = await this.#created.readGaps(schema, tables, signal);
    const hasAltered = await this.#created.close(gaps, onStatement, signal);
    await this.#dialect.transact('origin', signal, (each) =>
      writer.recordFinished(each, tables, hasAltered),
    );
    this.#unfinished = [];
    return hasAltered;
  }

  /** Names what the tables lack of their sources. */
  async findGaps(signal: AbortSignal): Promise<readonly { name: string; message: string }[]> {
    const schema = this.#schema;
    const gaps = schema ? await this.#created.readAllGaps(schema, signal) : [];
    return gaps.map((gap) => ({ name: gap.name, message: this.#created.explain(gap) }));
  }

  /** Reads the source's catalog again, because a new table does not end the stream's session. */
  async findLeftBehind(signal: AbortSignal): Promise<readonly LeftTable[]> {
    const names = this.#schema?.tables.map(({ name }) => name) ?? [];
    const catalog = await this.#options.source?.readCatalog(names, signal);
    if (catalog === undefined) return [];
    const registry = await this.#dialect.transact('read', signal, ({ streams }) =>
      loadRegistry(streams),
    );
    return findLeftBehind(catalog, registry);
  }

  recordCutOver(atMs: number, signal: AbortSignal): Promise<void> {
    const writer = this.#writer;
    if (writer === undefined) throw misuse('recordCutOver', 'open');
    return this.#dialect.transact('origin', signal, (each) => writer.recordCutOver(each, atMs));
  }

  /** A sweep would delete the rows of another source, so a table that has two shows no keys. */
  async readKeys(query: PageQuery, signal: AbortSignal): Promise<readonly Row[]> {
    const table = this.#schema?.byName.get(query.table);
    const feed = this.#schema?.feeds.get(query.table);
    if (table === undefined || feed === undefined) return [];
    const stream = this.#stream?.name;
    // In this order, the registry has every stream whose rows were read.
    const [keys, registry] = await this.#dialect.transact('read', signal, function* (session) {
      const page = yield* wait(session.rows.readKeys(table, query));
      return [page, yield* loadRegistry(session.streams)] as const;
    });
    const rivals = findRivals(registry, stream, feed);
    if (rivals.length === 0) return keys;
    this.#writer?.warnOfRivals(table, rivals);
    return [];
  }

  async readLastKey(name: string, signal: AbortSignal): Promise<Row | undefined> {
    const table = this.#schema?.byName.get(name);
    if (table === undefined) return undefined;
    return this.#dialect.transact('read', signal, ({ rows }) => wait(rows.readLastKey(table)));
  }

  findDifferent(changes: readonly Change[], signal: AbortSignal): Promise<readonly RowKey[]> {
    const schema = this.#schema;
    const sorted = schema && refuseMixedValues(this.#dialect, schema, changes);
    const steps = planSteps(schema?.tables ?? [], sorted?.changes ?? []);
    return this.#dialect.transact('read', signal, function* ({ rows }) {
      const keys: RowKey[] = sorted?.refused.map(({ key, table }) => ({ table, key })) ?? [];
      for (const step of steps.filter(({ type }) => type !== 'truncate')) {
        const { table } = step;
        for (const row of yield* wait(rows.findDifferent(step))) {
          const values = table.sourceKey.map(({ source }) => row[source] ?? null);
          keys.push({ table: table.name, key: keyRow(table, values) });
        }
      }
      return keys;
    });
  }

  readRejected(stream: string, signal: AbortSignal): Promise<readonly RejectedRow[]> {
    const tables = this.#schema?.tables ?? [];
    return this.#dialect.transact('read', signal, function* ({ streams }) {
      if (!(yield* wait(streams.isInstalled()))) return [];
      return rejectedRows(tables, yield* wait(streams.readRejected(stream)));
    });
  }

  /** The statements that prepare this database. */
  ddl(): Promise<string> {
    return Promise.resolve(`${this.#dialect.ddl.join(';\n')};\n`);
  }

  readCursor(stream: string, signal: AbortSignal): Promise<string | undefined> {
    return this.#dialect.transact('read', signal, function* ({ streams }) {
      if (!(yield* wait(streams.isInstalled()))) return undefined;
      return (yield* wait(streams.readCursor(stream, false)))?.cursor;
    });
  }

  forget(stream: string, signal: AbortSignal): Promise<string | undefined> {
    return this.#dialect.transact('origin', signal, function* ({ catalog, streams }) {
      yield* wait(catalog.setMarks?.([], stream));
      if (!(yield* wait(streams.isInstalled()))) return undefined;
      const stored = yield* wait(streams.readCursor(stream, true));
      yield* wait(streams.removeStream(stream));
      yield* wait(streams.removeStream(entryName(stream)));
      if (isEmpty(yield* loadRegistry(streams))) yield* wait(streams.uninstall());
      return stored?.cursor;
    });
  }
}

function misuse(call: string, first: string): CoxswainError {
  return new CoxswainError('ERR_INVARIANT', `a sink needs ${first} before ${call}`);
}
