// One open stream: reads from the source, writes to the sink, and tracks the cursor. After any
// error the session is discarded, and the next one resumes from what the sink has stored.
import type {
  Batch,
  Change,
  ChangedRows,
  ChangeSource,
  Clock,
  Logger,
  RowKey,
  SourceDescription,
  SuspendedTable,
  TableShape,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { RowConverter } from '../shared/converters.ts';
import {
  advance,
  beginCopies,
  type CopyPhase,
  type CopyProgress,
  type CopyStep,
  nextStep,
  writeProgress,
} from '../shared/copy-progress.ts';
import type { DatabaseProbe } from '../shared/database-probe.ts';
import { countPacked, type PackedBatch, unpackChanges } from '../shared/packed-rows.ts';
import { RowProgress } from '../shared/row-progress.ts';
import { findVictims } from './cascade-victims.ts';
import { CopyPages, type CopyPagesParts, type RowsToWrite } from './copy-pages.ts';
import { LockedTables } from './locked-tables.ts';
import { RetrySchedule } from './retry-schedule.ts';
import { readSinkRecord, withSinkRecord } from './sink-record.ts';
import type { StatusKeeper } from './sync-status.ts';

const KEYS_PER_READ = 500;
/** Rows that wait for each other can only be written together, so batches are large. */
const MAX_BATCH_ROWS = 50_000;
const MAX_BATCH_LENGTH = 32 * 1024 * 1024;

export interface SessionParts extends CopyPagesParts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly status: StatusKeeper;
  readonly stream: string;
  readonly probes: { readonly source: DatabaseProbe | undefined };
  /** The phase with which the copy of a table begins. */
  readonly firstPhase: CopyPhase;
  /** How often to look for deleted rows, in ms, if the source does not report them. */
  readonly sweepMs: number | undefined;
  readonly observers: ReadonlySet<ChangeObserver>;
  /** Undefined unless the sink is an SQL database. */
  readonly finisher: TableFinisher | undefined;
}

/** The work on created tables that follows their first copy. See `SqlSink.finishTables`. */
export interface TableFinisher {
  readonly hasUnfinishedTables: boolean;
  finishTables(onStatement: () => void, signal: AbortSignal): Promise<boolean>;
}

export interface SessionStart {
  readonly fencingToken: number;
  readonly cursor: string;
  readonly progress: CopyProgress;
  readonly description: SourceDescription;
  /** The tables that can be copied, parents first. */
  readonly order: readonly string[];
  /** Tables whose changes are skipped. */
  readonly suspended: readonly SuspendedTable[];
  /** Tables whose changes are applied, while their copies or some of their columns wait. */
  readonly deferred: readonly SuspendedTable[];
  readonly rejected: number;
  readonly converter: RowConverter;
}

/** Sees changes that have been read from the source, before they are written. */
export type ChangeObserver = (
  changes: readonly Change[],
  session: StreamSession,
  signal: AbortSignal,
) => void | Promise<void>;

/** How often the sink's cursor is acknowledged to the source. */
const RELEASE_MS = 10_000;
/** How often the sink is asked whether it was restored. A copy then begins within ten seconds. */
const CHECK_MS = 5000;
/** After so many batches, requests and copies have their turn. */
const MAX_BATCHES = 32;
/** For how long the pages of a copy are read ahead, while changes wait. */
const COPY_MS = 500;

const NOTHING: RowsToWrite = { changes: [] };

export class StreamSession {
  readonly #parts: SessionParts;
  readonly #order: readonly string[];
  readonly #skipped: ReadonlySet<string>;
  readonly fencingToken: number;
  /** The tables that are replicated, parents first. */
  readonly shapes: readonly TableShape[];
  readonly converter: RowConverter;
  /** The tables that keep the target from being complete until they are corrected. */
  readonly suspended: readonly SuspendedTable[];
  /** The table whose copy has ended this session with an error that is not retryable. */
  failedCopy: SuspendedTable | undefined;
  /** Whether the last step has left only the work of the `TableFinisher`. */
  isFinishDue = false;
  /** The cursor that the sink has stored. */
  #cursor: string;
  #progress: CopyProgress;
  #rejected: number;
  readonly #pages: CopyPages;
  /** Undefined while no table is being copied. */
  #copied: RowProgress | undefined;
  #releaseAt: number;
  #checkAt: number;
  readonly #retries = new RetrySchedule();
  readonly #locked: LockedTables;
  #sweepAt: number;
  #isWaiting = false;
  /** Whether a regular sweep has begun since the target was last up to date. */
  #hasSwept = false;

  constructor(parts: SessionParts, start: SessionStart) {
    this.#parts = parts;
    this.#locked = new LockedTables(parts);
    this.fencingToken = start.fencingToken;
    this.#cursor = start.cursor;
    this.#progress = start.progress;
    this.#order = start.order;
    this.#skipped = new Set(start.suspended.map(({ table }) => table));
    const rank = ({ name }: TableShape) => start.order.indexOf(name);
    this.shapes = [...start.description.tables].sort((one, other) => rank(one) - rank(other));
    this.converter = start.converter;
    this.#pages = new CopyPages(parts, start.converter, this.shapes);
    this.suspended = [...start.suspended, ...start.deferred];
    this.#rejected = start.rejected;
    this.#releaseAt = parts.clock.now() + RELEASE_MS;
    this.#checkAt = parts.clock.now() + CHECK_MS;
    this.#sweepAt = parts.clock.now() + (parts.sweepMs ?? Number.POSITIVE_INFINITY);
    parts.status.countRejected(start.rejected);
    parts.status.enter(this.#isCopying() ? 'copying' : 'running');
  }

  #isCopying(): boolean {
    return nextStep(this.#progress, this.#order) !== undefined;
  }

  /** Whether nothing is left to do but to wait for a copy, a lock or a suspended table. */
  get isWaiting(): boolean {
    return this.#isWaiting;
  }

  /**
   * Returns true if the sink has everything that had been committed when the call was made. With
   * `isAwaited`, a caller waits for that, so migrations and rejected rows are checked as well.
   */
  async step(isAwaited: boolean, signal: AbortSignal): Promise<boolean> {
    const { clock, pace, sink, source, status, sweepMs } = this.#parts;
    this.isFinishDue = false;
    const startedMs = clock.now();
    const hasAllChanges = await this.#follow(signal);
    const followedMs = clock.now() - startedMs;
    if (clock.now() >= this.#releaseAt) {
      const released = await this.#locked.attempt(source.release(this.#cursor, signal));
      if (released !== undefined) await this.#apply(NOTHING, released, this.#progress, signal);
      this.#releaseAt = clock.now() + RELEASE_MS;
    }
    // Sweeps that take longer than `sweepMs` would follow each other, and `caughtUp` never resolve.
    if (clock.now() >= this.#sweepAt && !this.#isCopying() && !(isAwaited && this.#hasSwept)) {
      await this.#begin(this.#order, 'deletes', signal);
      this.#sweepAt = clock.now() + (sweepMs ?? 0);
      this.#hasSwept = true;
    }
    if (pace.isCopyDue()) {
      if (!this.#isCopying()) await this.beginCopies(undefined, signal);
      pace.planNextCopy();
    }
    const hasCopied = await this.#copyFor(Math.min(followedMs, RELEASE_MS), signal);
    const isCopying = hasCopied || this.#isCopying();
    this.#isWaiting = hasAllChanges && isCopying && !hasCopied;
    const isDone = hasAllChanges && !isCopying;
    const isRetryDue = this.#retries.isDue(clock.now(), this.#rejected, isAwaited);
    if (isDone && isRetryDue && (await this.#meetsLock(this.retry(signal)))) return false;
    // A row that was deleted only now may have made a copy necessary.
    const isIdle = isDone && !this.#isCopying();
    const isComplete = isIdle && this.suspended.length === 0;
    this.#isWaiting ||= isIdle && !isComplete;
    if (isComplete && isAwaited && (await this.#meetsLock(source.checkLayout?.(signal))))
      return false;
    // A foreign key needs the parents of all rows.
    const isWhole = isComplete && this.#rejected === 0;
    this.isFinishDue = isWhole && this.#parts.finisher?.hasUnfinishedTables === true;
    if ((isComplete && isAwaited) || this.isFinishDue || clock.now() >= this.#checkAt) {
      await sink.checkPosition?.(this.#cursor, signal);
      this.#checkAt = clock.now() + CHECK_MS;
    }
    if (this.isFinishDue) return false;
    if (isComplete) status.catchUp();
    if (isIdle) this.#hasSwept = false;
    return isComplete;
  }

  /** Returns true if `work` has failed because of a lock. A later step then repeats it. */
  async #meetsLock(work: Promise<void> | undefined): Promise<boolean> {
    const isDone = await this.#locked.attempt(Promise.resolve(work).then(() => true));
    this.#isWaiting ||= isDone === undefined;
    return isDone === undefined;
  }

  /**
   * Applies what has changed, batch by batch. If the source allows it, the next batch is read while
   * one is written. Both have ended before this returns or fails, so that nothing of a failed
   * attempt is left when the next one begins. Returns true if no change is left.
   */
  async #follow(signal: AbortSignal): Promise<boolean> {
    const { clock, source, status } = this.#parts;
    const maxBatches = source.readsAhead === true && !this.#isCopying() ? MAX_BATCHES : 1;
    let read: ChangedRows & PackedBatch = await source.read(signal);
    for (let batches = 1; ; batches++) {
      const count = read.changes.length + countPacked(read);
      const isReleaseDue = clock.now() >= this.#releaseAt;
      status.refuse(source.refused?.length ?? 0);
      if (count > 0) status.receive(read.ageMs);
      this.#pages.observe(read);
      // A row may be refused only because its parent, or its children, are in a later batch.
      if (!read.isComplete) this.#retries.hasten();
      // The cursor of a source without changes moves as well, but is not worth a write each time.
      const isMoved = !read.isComplete || (isReleaseDue && read.to !== this.#cursor);
      const gaps = read.incomplete?.filter((table) => !this.#skipped.has(table)) ?? [];
      if (count + gaps.length === 0 && !isMoved) return read.isComplete;
      if (count > 0) await this.#showObservers(read, signal);
      const progress = beginCopies(this.#progress, gaps, this.#parts.firstPhase);
      if (gaps.length > 0) status.enter('copying');
      const writing = this.#apply(read, read.to, progress, signal);
      if (read.isComplete || isReleaseDue || batches >= maxBatches) {
        await writing;
        return read.isComplete;
      }
      [read] = await both(source.read(signal), writing);
    }
  }

  async #showObservers(rows: RowsToWrite, signal: AbortSignal): Promise<void> {
    const { observers } = this.#parts;
    if (observers.size === 0) return;
    const { changes } = this.#unpack(rows, () => true);
    for (const observer of [...observers]) await observer(changes, this, signal);
  }

  /** Turns packed rows into changes, if `isNeeded` is true for one of their tables. */
  #unpack(rows: RowsToWrite, isNeeded: (table: string) => boolean): RowsToWrite {
    const { changes, packed } = rows;
    if (packed === undefined || !packed.some(({ table }) => isNeeded(table))) return rows;
    const unpacked = packed.flatMap((each) => {
      const shape = this.shapes.find(({ name }) => name === each.table);
      return shape === undefined ? [] : unpackChanges(shape.key, each);
    });
    return { changes: [...changes, ...unpacked] };
  }

  /** Leaves out suspended tables, and unpacks the rows that have to be converted. */
  #select(given: RowsToWrite): RowsToWrite {
    const skipped = this.#skipped;
    const rows = this.#unpack(given, (table) => skipped.has(table) || this.converter.has(table));
    if (skipped.size === 0) return rows;
    return { ...rows, changes: rows.changes.filter(({ table }) => !skipped.has(table)) };
  }

  async #apply(
    given: RowsToWrite,
    to: string,
    planned: CopyProgress,
    signal: AbortSignal,
  ): Promise<void> {
    const { firstPhase, sink, source, status } = this.#parts;
    const rows = this.#select(given);
    const { copied, packed } = rows;
    const victims = await findVictims(sink, source, rows, signal);
    const { changes, refused } = this.converter.convert(rows.changes.concat(victims.puts));
    if (refused[0] !== undefined && sink.supports?.refusedRows !== true) {
      throw new CoxswainError('ERR_DATABASE', refused[0].message);
    }
    const progress = beginCopies(planned, victims.tables, firstPhase);
    const position = { from: this.#cursor, to, progress: writeProgress(progress) };
    // Only a sink that knows them is given packed rows.
    const batch: Batch & PackedBatch = { ...position, changes, copied, packed };
    const before = this.#rejected;
    this.#rejected = await sink.apply(refused.length > 0 ? { ...batch, refused } : batch, signal);
    if (this.#rejected > before) this.#retries.recordRejections();
    if (changes.length + countPacked(rows) > 0) this.#retries.recordChanges();
    this.#cursor = to;
    this.#progress = progress;
    status.apply(changes.length + countPacked(rows), this.#rejected);
    if (victims.tables.length > 0) status.enter('copying');
  }

  /** Copies tables from the start, while changes continue to be applied. */
  async beginCopies(tables: readonly string[] | undefined, signal: AbortSignal): Promise<void> {
    const wanted = tables?.filter((table) => !this.#skipped.has(table));
    await this.#begin(wanted ?? this.#order, this.#parts.firstPhase, signal);
  }

  async #begin(tables: readonly string[], phase: CopyPhase, signal: AbortSignal): Promise<void> {
    const progress = beginCopies(this.#progress, tables, phase);
    await this.#apply(NOTHING, this.#cursor, progress, signal);
    this.#parts.status.enter('copying');
  }

  /**
   * Copies for as long as the changes before have taken, so that a copy gets half of the time
   * however busy the source is. Returns false if no table can be copied now.
   */
  async #copyFor(shareMs: number, signal: AbortSignal): Promise<boolean> {
    const { clock, pace } = this.#parts;
    const until = clock.now() + shareMs;
    let hasCopied = false;
    while (pace.mayCopy() && (await this.#copy(signal))) {
      hasCopied = true;
      if (clock.now() >= until) break;
    }
    return hasCopied;
  }

  /**
   * Copies some pages; the next one is read while one is written. Returns false if no table can be
   * copied now.
   */
  async #copy(signal: AbortSignal): Promise<boolean> {
    const order = this.#locked.filter(this.#order);
    const first = nextStep(this.#progress, order);
    if (first === undefined) return false;
    const { clock, pace, source, status } = this.#parts;
    const until = clock.now() + (source.readsAhead === true ? COPY_MS : 0);
    this.#copied ??= new RowProgress(this.#parts, this.#parts.probes.source);
    const copied = this.#copied;
    let step: CopyStep = first;
    const read = () => this.#blame(step, this.#locked.attempt(this.#pages.read(step, signal)));
    let page = await read();
    while (page !== undefined) {
      const progress = advance(this.#progress, step, page.next);
      const writing = this.#blame(step, this.#apply(page.rows, this.#cursor, progress, signal));
      pace.count(page.count);
      if (step.phase === 'rows') copied.count(step.table, page.count);
      const next = nextStep(progress, order);
      // A sweep reads the target, which must have the last page then, and may begin other copies.
      const isRows = step.phase === 'rows' && next?.phase === 'rows';
      const isNext = isRows && clock.now() < until && pace.mayCopy();
      if (next === undefined || !isNext) {
        await writing;
        break;
      }
      step = next;
      [page] = await both(read(), writing);
    }
    if (page === undefined) this.#locked.postpone(step.table);
    // The regular sweeps are no news.
    const open = this.#progress.flatMap(({ phase, table }) => (phase === 'deletes' ? [] : table));
    const work = step.phase === 'rows' ? 'copying' : 'looking for deleted rows in';
    await copied.report(`${work} ${step.table}`, open, signal);
    if (!this.#isCopying()) {
      this.#copied = undefined;
      // A row may have been refused only because its parent had not been copied.
      this.#retries.hasten();
      status.enter('running');
    }
    return true;
  }

  async #blame<T>({ table }: CopyStep, work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      if (error instanceof CoxswainError && !error.retryable) {
        this.failedCopy ??= { table, reason: `the copy of ${table} failed: ${error.message}` };
      }
      throw error;
    }
  }

  /** For a sink that is no SQL database. Every later start of the stream is refused. */
  async recordCutOver(cutOverAtMs: number, signal: AbortSignal): Promise<void> {
    const record = { places: [], ...readSinkRecord(this.#progress), cutOverAtMs };
    await this.#apply(NOTHING, this.#cursor, withSinkRecord(this.#progress, record), signal);
  }

  /** The target may have been corrected, so the next awaited step tries the rejected rows again. */
  expectRepairs(): void {
    this.#retries.recordChanges();
  }

  /** Writes the rejected rows again. One that succeeds may be what another one waits for. */
  async retry(signal: AbortSignal): Promise<void> {
    const { clock, sink, stream } = this.#parts;
    const startedMs = clock.now();
    for (let before = Number.POSITIVE_INFINITY; this.#rejected < before;) {
      const rejected = await sink.readRejected(stream, signal);
      if (rejected.length === 0) break;
      before = Math.min(this.#rejected, rejected.length);
      await this.rewrite(rejected, signal);
      if (this.#rejected === 0) break;
    }
    this.#retries.finish(startedMs, clock.now());
  }

  /** Reads these rows from the source, and writes them as they are now. */
  async rewrite(keys: readonly RowKey[], signal: AbortSignal): Promise<void> {
    const wanted = keys.filter(({ table }) => !this.#skipped.has(table));
    for await (const changes of readRowBatches(this.#parts.source, wanted, signal)) {
      await this.#apply({ changes }, this.#cursor, this.#progress, signal);
    }
  }
}

/** Waits for both, even if one fails. */
async function both<One, Other>(
  one: Promise<One>,
  other: Promise<Other>,
): Promise<readonly [One, Other]> {
  await Promise.allSettled([one, other]);
  return [await one, await other];
}

async function* readRowBatches(
  source: Pick<ChangeSource, 'readRows'>,
  keys: readonly RowKey[],
  signal: AbortSignal,
): AsyncGenerator<readonly Change[], void, undefined> {
  let batch: Change[] = [];
  let length = 0;
  for (let at = 0; at < keys.length; at += KEYS_PER_READ) {
    for (const change of await source.readRows(keys.slice(at, at + KEYS_PER_READ), signal)) {
      batch.push(change);
      if (change.type !== 'put') continue;
      for (const value of Object.values(change.row)) length += value?.length ?? 0;
    }
    if (batch.length < MAX_BATCH_ROWS && length < MAX_BATCH_LENGTH) continue;
    yield batch;
    batch = [];
    length = 0;
  }
  if (batch.length > 0) yield batch;
}
