// Applies the batches of a claimed stream. A batch is written in the fastest way that may work:
//
//   copy  ->  one statement for each table and kind of change  ->  careful, row by row if need be
//
// Each way is a transaction of its own. If a row makes it fail, the next one begins from the start.

import type { Batch, Change, Logger } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  type CopiedRows,
  type PackedBatch,
  type PackedRows,
  unpackChanges,
} from '../shared/packed-rows.ts';
import { planSteps } from '../shared/steps.ts';
import { needsReadBack, type RejectedCounts, updateRejected, writeSteps } from './batch-writer.ts';
import type { RowRefusal, SinkDialect, SinkSession, StreamStore, WriteFault } from './dialect.ts';
import { type Introspection, introspect, loadRegistry } from './introspect.ts';
import { NewRows } from './new-rows.ts';
import { entryName, findRivals, guessRivals, writeCutOver, writeEntry } from './registry.ts';
import type { StoredColumn, TargetTable, WriteMode } from './schema.ts';
import { explainRefusedMove, type SinkClaim } from './stream-rules.ts';
import { isReplaced, type Marks } from './table-marks.ts';
import { timePairOf } from './time-meanings.ts';
import { type SinkWork, wait } from './work.ts';

export interface StreamWriterOptions {
  readonly claim: SinkClaim;
  readonly mode: WriteMode;
  readonly keepsRows: boolean;
  /** The marks at the time of the claim. */
  readonly marks: Marks;
  readonly logger: Logger;
}

type AnyBatch = Batch & PackedBatch;

export class StreamWriter<Column extends StoredColumn> {
  readonly #dialect: SinkDialect<Column>;
  readonly #options: StreamWriterOptions;
  readonly #newRows = new NewRows();
  /** The tables whose other sources were mentioned in the log. */
  readonly #warned = new Set<string>();
  #schema: Introspection<Column>;
  #rejected: RejectedCounts = new Map();

  constructor(
    dialect: SinkDialect<Column>,
    schema: Introspection<Column>,
    options: StreamWriterOptions,
  ) {
    this.#dialect = dialect;
    this.#schema = schema;
    this.#options = options;
  }

  get mode(): WriteMode {
    return this.#options.mode;
  }

  get schema(): Introspection<Column> {
    return this.#schema;
  }

  use(schema: Introspection<Column>): void {
    this.#schema = schema;
  }

  *countRejected({ streams }: SinkSession<Column>): SinkWork<number> {
    const rows = yield* wait(streams.countRejected(this.#options.claim.stream));
    this.#rejected = new Map(rows.map(([table, count]) => [String(table), Number(count)]));
    return this.#total();
  }

  #total(): number {
    return this.#schema.tables.reduce((sum, { name }) => sum + (this.#rejected.get(name) ?? 0), 0);
  }

  /** Returns the number of rejected rows. */
  async apply(batch: AnyBatch, signal: AbortSignal): Promise<number> {
    const { copied } = batch;
    const table = copied && this.#schema.byName.get(copied.table);
    if (copied !== undefined && table !== undefined && copied.count > 0) {
      if (await this.#applyCopied(batch, table, copied, signal)) return this.#total();
      const page = this.#dialect.packCopied?.(copied);
      await this.#applyRows({ ...batch, packed: page && [page] }, signal);
    } else {
      await this.#applyRows(batch, signal);
    }
    return this.#total();
  }

  /** Returns false, and has written nothing, if the rows have to be written in another way. */
  async #applyCopied(
    batch: Batch,
    table: TargetTable<Column>,
    copied: CopiedRows,
    signal: AbortSignal,
  ): Promise<boolean> {
    // The target computes its generated columns itself.
    const isWhole =
      table.columns.filter(({ isGenerated }) => !isGenerated).length === copied.names.length;
    const isAlone = batch.changes.length + (batch.refused?.length ?? 0) === 0;
    // Rejected rows are no obstacle: the retry that follows each copy takes them off their list.
    const isPossible = isWhole && isAlone && this.#takesPacked(table);
    if (!isPossible || !this.#newRows.areLikely(table.name)) return false;
    try {
      const isWritten = await this.#dialect.transact(this.mode, signal, (session) =>
        this.#writeCopied(session, batch, table, copied),
      );
      if (isWritten) this.#newRows.learn(table.name, true);
      return isWritten;
    } catch (error) {
      this.#blame(error);
      this.#newRows.learn(table.name, false);
      return false;
    }
  }

  *#writeCopied(
    session: SinkSession<Column>,
    batch: Batch,
    table: TargetTable<Column>,
    copied: CopiedRows,
  ): SinkWork<boolean> {
    const { rows } = session;
    if (rows.writeCopied === undefined || (yield* this.#isStale(session, [table]))) return false;
    yield* this.#move(session, batch);
    yield* wait(rows.writeCopied(table, copied));
    return true;
  }

  /** Whether rows can be written without looking at them. */
  #takesPacked(table: TargetTable<Column>): boolean {
    const dialect = this.#dialect;
    if (table.constants) return false;
    return dialect.takesPacked?.(table) === true && !needsReadBack(dialect, table, this.mode);
  }

  async #applyRows(batch: AnyBatch, signal: AbortSignal): Promise<void> {
    const dialect = this.#dialect;
    const attempt = async (isCareful: boolean) => {
      const work = (session: SinkSession<Column>) => this.#write(session, batch, isCareful);
      // A deferred constraint may still refuse the commit, so nothing is counted before it.
      const { rejected, schema } = await dialect.transact(this.mode, signal, work);
      this.#rejected = rejected;
      this.#schema = schema;
    };
    try {
      await attempt(false);
    } catch (error) {
      if (this.#blame(error).kind === 'table') {
        this.#schema = await dialect.transact('inspect', signal, (each) => this.#introspect(each));
      }
      await attempt(true);
    }
  }

  /** Throws the error again unless a row or a table is to blame. */
  #blame(error: unknown): WriteFault {
    const isFromDatabase = error instanceof CoxswainError && error.code === 'ERR_DATABASE';
    const fault = isFromDatabase ? this.#dialect.blame(error.cause) : undefined;
    if (fault === undefined) throw error;
    return fault;
  }

  *#write(
    session: SinkSession<Column>,
    batch: AnyBatch,
    isCareful: boolean,
  ): SinkWork<{ readonly rejected: RejectedCounts; readonly schema: Introspection<Column> }> {
    const dialect = this.#dialect;
    const { claim, mode } = this.#options;
    yield* this.#move(session, batch);
    const names = new Set([...batch.changes, ...(batch.packed ?? [])].map(({ table }) => table));
    const touched = this.#schema.tables.filter(({ name }) => names.has(name));
    const isStale = yield* this.#isStale(session, touched);
    const schema = isStale ? yield* this.#introspect(session) : this.#schema;
    const { changes, packed } = this.#choosePacked(schema, batch, isCareful);
    const steps = planSteps(schema.tables, yield* this.#withoutSharedTruncates(session, changes));
    const { arbiter } = session;
    const { links, tables } = schema;
    const write = (chosen: typeof steps) =>
      writeSteps(session, { dialect, mode, links, steps: chosen, isCareful });
    const state = { progress: batch.progress, rejected: this.#total() };
    const refusals = arbiter
      ? yield* wait(arbiter.write({ changes, steps, tables, ...state, write }))
      : yield* write(steps);
    yield* writePacked(session, schema.tables, packed);
    // A table that a new introspection finds fault with is suspended, instead of rejecting its
    // rows.
    if (refusals.some(({ fault }) => fault.kind === 'table')) {
      yield* this.#introspect(session);
    }
    const all = refusals.concat(refusedEarlier(schema, batch));
    const rejected = yield* updateRejected(session, claim.stream, this.#rejected, steps, all);
    return { rejected, schema };
  }

  /** The converters were checked for the kinds of times that the target had at the claim. */
  *#introspect(session: SinkSession<Column>): SinkWork<Introspection<Column>> {
    const dialect = this.#dialect;
    const { byName, source } = this.#schema;
    const schema = yield* introspect(dialect, session, source);
    const kindsOf = (table: TargetTable<Column> | undefined) =>
      table?.columns.map((column) => timePairOf(dialect, column)?.to).join();
    const altered = schema.tables.find((it) => kindsOf(it) !== kindsOf(byName.get(it.name)));
    if (altered === undefined) return schema;
    const message = `${dialect.label}: a time in table ${altered.sql} now has another type`;
    throw new CoxswainError('ERR_DATABASE', message, { retryable: true });
  }

  *#move({ streams }: SinkSession<Column>, batch: Batch): SinkWork<void> {
    const { claim } = this.#options;
    if (yield* wait(streams.moveCursor(claim.stream, claim.fencingToken, batch))) return;
    const stored = yield* wait(streams.readCursor(claim.stream, true));
    throw explainRefusedMove(claim, stored, yield* this.#readClaims(streams));
  }

  *#readClaims(streams: StreamStore): SinkWork<number | undefined> {
    const { entries } = yield* loadRegistry(streams);
    return entries.find(({ stream }) => stream === this.#options.claim.stream)?.claims;
  }

  /** Throws if the target was restored, or a table replaced. The next claim plans the copies. */
  checkPosition(cursor: string, signal: AbortSignal): Promise<void> {
    return this.#dialect.transact('read', signal, (each) => this.#checkPosition(each, cursor));
  }

  *#checkPosition({ catalog, streams }: SinkSession<Column>, cursor: string): SinkWork<void> {
    const { claim, marks } = this.#options;
    const isInstalled = yield* wait(streams.isInstalled());
    const stored = isInstalled ? yield* wait(streams.readCursor(claim.stream, false)) : undefined;
    if (stored?.cursor !== cursor) {
      throw explainRefusedMove(claim, stored, yield* this.#readClaims(streams));
    }
    const { tables } = this.#schema;
    const found = yield* wait(catalog.readMarks(tables, claim.stream));
    const now = new Map(tables.map((table, at) => [table.stored.id, found[at] ?? []]));
    const replaced = tables.find((table) => isReplaced(table.stored.id, marks, now));
    if (replaced === undefined) return;
    const message = `${claim.database}: table ${replaced.sql} was dropped, replaced or rebuilt`;
    throw new CoxswainError('ERR_DATABASE', message, { retryable: true });
  }

  /** In MariaDB and MySQL, `alter table` may give a table another mark, which is stored too. */
  *recordFinished(
    { catalog, streams }: SinkSession<Column>,
    tables: readonly TargetTable<Column>[],
    isAltered: boolean,
  ): SinkWork<void> {
    const { claims, stream } = this.#options.claim;
    yield* wait(streams.readCursor(stream, true));
    const entry = (yield* loadRegistry(streams)).entries.find((each) => each.stream === stream);
    // A later claim has stored an entry of its own.
    if (entry?.claims !== claims) return;
    const marks = isAltered ? yield* wait(catalog.readMarks(tables, stream)) : [];
    const feeds = entry.feeds.map((feed) => {
      const at = tables.findIndex(({ stored }) => stored.id === feed.table);
      return at < 0 ? feed : { ...feed, marks: marks[at] ?? feed.marks, isFinished: true };
    });
    yield* wait(streams.setProgress(entryName(stream), writeEntry({ ...entry, feeds })));
  }

  /** Records that the tables belong to the application now. Every later claim is refused. */
  *recordCutOver({ streams }: SinkSession<Column>, atMs: number): SinkWork<void> {
    const { claim } = this.#options;
    const { fencingToken, stream } = claim;
    const stored = yield* wait(streams.readCursor(stream, true));
    if (stored?.fence !== fencingToken) {
      throw explainRefusedMove(claim, stored, yield* this.#readClaims(streams));
    }
    const feeds = [...this.#schema.feeds.values()];
    const [name, text] = writeCutOver({ stream, atMs, feeds });
    yield* wait(streams.addCursor(name));
    yield* wait(streams.setProgress(name, text));
  }

  /** A column that has become narrower, or a new trigger, would change rows without an error. */
  *#isStale(
    { catalog }: SinkSession<Column>,
    tables: readonly TargetTable<Column>[],
  ): SinkWork<boolean> {
    if (tables.length === 0) return false;
    const layouts = yield* wait(catalog.readLayouts(tables));
    return tables.some(({ name }, at) => layouts[at] !== this.#schema.layouts.get(name));
  }

  /** Rows of both forms need one order, so either all packed rows are unpacked, or none. */
  #choosePacked(
    { byName }: Introspection<Column>,
    { changes, packed = [] }: AnyBatch,
    isCareful: boolean,
  ): { readonly changes: readonly Change[]; readonly packed: readonly PackedRows[] } {
    const known = packed.flatMap((rows) => {
      const table = byName.get(rows.table);
      return table === undefined ? [] : [{ rows, table }];
    });
    const isMixed = known.length > 0 && changes.some(({ type }) => type === 'put');
    const isPlain = (table: TargetTable<Column>) =>
      (this.#rejected.get(table.name) ?? 0) === 0 && this.#takesPacked(table);
    if (!isCareful && !isMixed && known.every(({ table }) => isPlain(table))) {
      return { changes, packed };
    }
    const unpacked = known.flatMap(({ rows, table }) => unpackChanges(table.from.shape.key, rows));
    return { changes: changes.concat(unpacked), packed: [] };
  }

  /** A truncate would also delete the rows that another source has sent. */
  *#withoutSharedTruncates(
    { streams }: SinkSession<Column>,
    changes: readonly Change[],
  ): SinkWork<readonly Change[]> {
    if (!changes.some(({ type }) => type === 'truncate')) return changes;
    const { claim, keepsRows } = this.#options;
    const { byName, feeds, source } = this.#schema;
    const registry = yield* loadRegistry(streams);
    return changes.filter((change) => {
      const table = byName.get(change.table);
      const feed = feeds.get(change.table);
      if (change.type !== 'truncate' || table === undefined || feed === undefined) return true;
      const { database } = source.description;
      const guessed = keepsRows ? guessRivals(registry, claim.stream, database, feed.table) : [];
      const rivals = [...findRivals(registry, claim.stream, feed), ...guessed];
      if (rivals.length === 0) return true;
      this.#warn(table, rivals, 'the truncate of its source was skipped');
      return false;
    });
  }

  warnOfRivals(table: TargetTable<Column>, rivals: readonly string[]): void {
    if (!this.#warned.has(table.name)) this.#warn(table, rivals, 'it is not swept');
    this.#warned.add(table.name);
  }

  #warn({ name, sql }: TargetTable<Column>, rivals: readonly string[], outcome: string): void {
    const { claim, logger } = this.#options;
    const streams = rivals.join('; ');
    const problem = `${claim.database}: table ${sql} has another source, by the stream ${streams}`;
    const remedy = 'delete the rows that are no longer needed in the target yourself';
    logger.warn({ stream: claim.stream, table: name }, `${problem}, so ${outcome}; ${remedy}`);
  }
}

/** The rows that have failed before they reached the sink. */
function refusedEarlier<Column extends StoredColumn>(
  { byName }: Introspection<Column>,
  { refused = [] }: Batch,
): readonly RowRefusal<Column>[] {
  return refused.flatMap(({ code, key, message, table: name }): RowRefusal<Column>[] => {
    const table = byName.get(name);
    return table ? [{ table, type: 'put', row: key, fault: { kind: 'value', code, message } }] : [];
  });
}

/** Children are deleted first, and parents written first. */
function* writePacked<Column extends StoredColumn>(
  { rows: writer }: SinkSession<Column>,
  tables: readonly TargetTable<Column>[],
  packed: readonly PackedRows[],
): SinkWork<void> {
  if (packed.length === 0) return;
  for (const type of ['delete', 'put'] as const) {
    for (const table of type === 'delete' ? tables.toReversed() : tables) {
      for (const rows of packed) {
        if (rows.table !== table.name || rows.type !== type) continue;
        yield* wait(writer.writePacked?.(table, rows));
      }
    }
  }
}
