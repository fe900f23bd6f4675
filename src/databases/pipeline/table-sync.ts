// Runs one stream from a source to a sink: opens it, polls it, and reopens it with backoff after an
// error. A new attempt relies on nothing but what the databases have stored.

import type { RejectedRow, SuspendedTable } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { invalidOption, Wakeup, whenAborted } from '../../host/index.ts';
import { invalidArgument, reasonOf, wasClosed } from '../../lib/error-helpers.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { type ReaderRegistry, removalOf, streamOf } from '../shared/reader-registry.ts';
import { RowProgress } from '../shared/row-progress.ts';
import { sourceErrorKind } from '../shared/source-errors.ts';
import type { AllTables, TableMapping } from '../shared/table-options.ts';
import {
  CUT_OVER_RULES,
  type CutOverOptions,
  type CutOverReport,
  cutOver,
} from '../verify/cut-over.ts';
import type { Probes, StreamAccess } from '../verify/stream-access.ts';
import {
  TableVerification,
  VERIFY_RULES,
  type VerifyOptions,
  type VerifyReport,
} from '../verify/verify.ts';
import type { CheckedSetup } from './check-setup.ts';
import { describeRejected, refuseOmittedTables, refuseRejectedRows } from './incomplete-target.ts';
import { type OpenParts, openStream } from './open-stream.ts';
import { isAboutSchema, type PreparedTables, suspensionError } from './prepare-tables.ts';
import { findCutOver } from './sink-record.ts';
import type { ChangeObserver, StreamSession } from './stream-session.ts';
import {
  type GivesUp,
  type SessionWork,
  SyncRequests,
  type SyncWaitOptions,
} from './sync-requests.ts';
import { explainWait, StatusKeeper, type TableSyncStatus } from './sync-status.ts';
import { Watchdog } from './watchdog.ts';

/** The leadership that `whileLeader` passes to its work. */
export interface SyncLeadership {
  readonly signal: AbortSignal;
  readonly fencingToken?: number;
}

/** SQL statements that prepare both databases, for those who keep them in migrations. */
export interface SyncStatements {
  readonly source: string;
  readonly target: string;
}

export interface TableSyncParts extends Omit<OpenParts, 'observers' | 'status'> {
  readonly tables: readonly TableMapping[];
  readonly all: AllTables | undefined;
  readonly probes: Probes;
  /** Undefined if the source has no triggers. */
  readonly readers: ReaderRegistry | undefined;
  readonly pollMs: number;
  ddl(signal: AbortSignal): Promise<SyncStatements>;
}

/** A warning is logged when the change records in the source reach this size. */
const WARN_RETAINED_BYTES = 1024 ** 3;
const RETRY = { firstMs: 200, maxMs: 30_000 };
/** Any long time would do: `resume` ends the wait. */
const PAUSED_MS = 3_600_000;
/** Other errors may go away, even if a person has to do something first. */
const FINAL: readonly string[] = [
  'ERR_FENCED',
  'ERR_COMPACTED',
  'ERR_CUT_OVER',
  'ERR_INVALID_OPTION',
  'ERR_INVARIANT',
];

const NEEDS_PERSON: GivesUp = (error) => !error.retryable;
/** During a cutover the application is down, and nobody is going to make the source writable. */
const ENDS_CUT_OVER: GivesUp = (error) =>
  !error.retryable || sourceErrorKind(error) === 'read-only';

/** A running replication of tables from one database to another. `syncTables` creates it. */
export class TableSync implements AsyncDisposable {
  readonly #parts: TableSyncParts;
  readonly #status: StatusKeeper;
  readonly #idle: Wakeup;
  readonly #requests: SyncRequests;
  readonly #closing = new AbortController();
  #running: Promise<void> | undefined;
  /** The error that has stopped the stream for good. */
  #stopped: CoxswainError | undefined;
  #lastReason = '';
  /** True from a failure until the stream has caught up. */
  #hasFailed = false;
  /** How many attempts in a row have failed. */
  #failures = 0;
  /** How many rows were rejected at the last warning. The next one comes at twice as many. */
  #warnedRejected = 0;
  #isPaused = false;
  /** Ends a pause, and the wait after an error. */
  readonly #resumed: Wakeup;
  /** Resolves when the step that is under way has ended, in whichever way. */
  #step: Promise<unknown> = Promise.resolve();
  readonly #observers = new Set<ChangeObserver>();
  /** Tables whose copies have failed. They are tried again at the next reopening. */
  #deferred: readonly SuspendedTable[] = [];
  /** When the stream is next opened to try its suspended tables, and how many tries came before. */
  #reopening = { atMs: 0, count: 0 };

  /** @internal */
  constructor(parts: TableSyncParts) {
    this.#parts = parts;
    this.#status = new StatusKeeper(parts.clock, parts.all?.skipped ?? []);
    this.#idle = new Wakeup(parts.clock);
    this.#resumed = new Wakeup(parts.clock);
    this.#requests = new SyncRequests(
      parts.clock,
      () => this.#idle.wake(),
      () => explainWait(this.#status.read()),
    );
  }

  /**
   * Runs until the signal is aborted. Pass it to `whileLeader`, and only the leader replicates:
   * `node.whileLeader((leadership) => sync.run(leadership))`.
   */
  async run(leadership: SyncLeadership): Promise<void> {
    const { fencingToken } = leadership;
    const signal = AbortSignal.any([leadership.signal, this.#closing.signal]);
    await this.#begin(() => this.#runLoop(signal, fencingToken, undefined), signal);
    if (!signal.aborted && this.#stopped !== undefined) throw this.#stopped;
  }

  /** Resolves once both databases are open. The stream then runs in the background. @internal */
  async start({ hasCursor, prepared }: CheckedSetup): Promise<void> {
    const { signal } = this.#closing;
    const opening = this.#open(signal, undefined, hasCursor, prepared).catch((error) => {
      // Some faults of a table only show when its triggers are installed.
      if (!hasCursor || !isAboutSchema(error)) throw error;
      return this.#open(signal, undefined);
    });
    const session = await opening.catch((error: unknown) => {
      this.#parts.source.close?.();
      throw error;
    });
    // The error is in `status`, and `caughtUp` rejects with it.
    void this.#begin(() => this.#runLoop(signal, undefined, session), signal);
  }

  #begin(work: () => Promise<void>, signal: AbortSignal): Promise<void> {
    if (this.#running !== undefined) {
      throw new CoxswainError('ERR_REJECTED', 'this process runs the stream already');
    }
    this.#running = this.#runWatched(work, signal);
    return this.#running;
  }

  /** The source may wake the loop for as long as it runs. */
  async #runWatched(work: () => Promise<void>, signal: AbortSignal): Promise<void> {
    const ended = new AbortController();
    const watched = this.#watch(AbortSignal.any([signal, ended.signal]));
    try {
      await work();
    } finally {
      ended.abort();
      this.#parts.source.close?.();
      await watched;
      this.#running = undefined;
    }
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const { logger, source, stream } = this.#parts;
    try {
      await source.watch?.(() => this.#idle.wake(), signal);
    } catch (error) {
      logger.warn({ stream }, `notifications are unavailable; polling instead: ${reasonOf(error)}`);
    }
  }

  async #runLoop(
    signal: AbortSignal,
    token: number | undefined,
    first: StreamSession | undefined,
  ): Promise<void> {
    const { clock, pollMs } = this.#parts;
    let session = first;
    let fencingToken = token;
    let watchdog = new Watchdog(clock, signal);
    this.#stopped = undefined;
    /** Returns true if there is nothing to do for now. */
    const takeStep = async () => {
      if (session?.suspended.length && clock.now() >= this.#reopening.atMs) {
        session = undefined;
        this.#deferred = [];
      }
      session ??= await this.#open(watchdog.signal, fencingToken);
      fencingToken = session.fencingToken;
      const isComplete = await this.#requests.serve(session, watchdog.signal);
      if (isComplete) this.#completed();
      if (session.isFinishDue) {
        const renew = () => watchdog.start();
        if (await this.#parts.finisher?.finishTables(renew, watchdog.signal)) session = undefined;
        return false;
      }
      const isIdle = isComplete || session.isWaiting;
      if (isIdle) await this.#reportRejected(watchdog.signal);
      return isIdle;
    };
    while (!signal.aborted && this.#stopped === undefined) {
      if (this.#isPaused) {
        // Tables are often altered during a pause, so the stream is reopened afterwards.
        session = undefined;
        this.#parts.source.close?.();
        this.#status.enter('paused');
        await this.#resumed.pause(PAUSED_MS, signal);
        continue;
      }
      try {
        watchdog.start();
        const step = takeStep().finally(() => this.#reportRetained());
        this.#step = step.catch(() => undefined);
        const isIdle = await step;
        watchdog.stop();
        this.#failures = 0;
        if (this.#reopening.count === 0) this.#lastReason = '';
        if (isIdle) await this.#idle.pause(pollMs, signal);
      } catch (error) {
        if (session?.failedCopy) this.#deferred = [...this.#deferred, session.failedCopy];
        session = undefined;
        watchdog.end();
        watchdog = new Watchdog(clock, signal);
        if (signal.aborted) break;
        // Another process has the stream now. If this one leads again, it gets a larger token.
        const isFenced = this.#fail(error) === 'ERR_FENCED' && token !== undefined;
        const delayMs = retryDelayMs(++this.#failures, RETRY, Math.random());
        if (isFenced) await new Promise<void>((resolve) => whenAborted(signal, resolve));
        else await this.#resumed.pause(delayMs, signal);
      }
    }
    watchdog.end();
    if (this.#stopped === undefined) this.#status.enter('idle');
  }

  #completed(): void {
    const { logger, stream } = this.#parts;
    if (this.#hasFailed) logger.info({ stream, recovered: true }, 'replication has caught up');
    this.#hasFailed = false;
    this.#reopening.count = 0;
  }

  /** During a copy, a row is often rejected only until its parent arrives. */
  async #reportRejected(signal: AbortSignal): Promise<void> {
    const { logger, stream } = this.#parts;
    const { rejected, state } = this.#status.read();
    if (rejected === 0) {
      if (this.#warnedRejected > 0) logger.info({ stream, recovered: true }, 'no row is rejected');
      this.#warnedRejected = 0;
    } else if (state !== 'copying' && rejected >= 2 * this.#warnedRejected) {
      const text = describeRejected(await this.#readRejected(signal));
      if (text !== undefined) logger.warn({ stream, rejected }, text);
      this.#warnedRejected = rejected;
    }
  }

  #reportRetained(): void {
    const { logger, source, stream } = this.#parts;
    const before = this.#status.read().retainedBytes ?? 0;
    const bytes = source.retainedBytes;
    this.#status.retain(bytes);
    if (bytes === undefined || bytes < WARN_RETAINED_BYTES || before >= WARN_RETAINED_BYTES) return;
    const advice = 'check whether a stream lags, or was abandoned without uninstall()';
    logger.warn({ stream, bytes }, `change records take over 1 GiB in the source; ${advice}`);
  }

  #fail(error: unknown): string {
    const { logger, stream } = this.#parts;
    const known =
      error instanceof CoxswainError
        ? error
        : new CoxswainError('ERR_INVARIANT', reasonOf(error), { cause: error });
    const { code, message } = known;
    const isFinal = FINAL.includes(code);
    const isPlanned = sourceErrorKind(known) === 'migrated';
    this.#status.fail(isFinal ? 'stopped' : 'retrying', code, message);
    if (isFinal) {
      this.#stopped = known;
      this.#requests.rejectAll(known);
      logger.error({ stream, code }, `replication has stopped: ${message}`);
    } else if (isPlanned) {
      logger.info({ stream }, `${message}; the tables are checked, and copied again if necessary`);
    } else if (message !== this.#lastReason) {
      logger.warn({ stream, code }, `replication has failed and is tried again: ${message}`);
    }
    this.#requests.fail(known);
    this.#lastReason = message;
    this.#hasFailed ||= !isPlanned;
    return code;
  }

  async #open(
    signal: AbortSignal,
    fencingToken: number | undefined,
    maySuspend = true,
    prepared: PreparedTables | undefined = undefined,
  ): Promise<StreamSession> {
    const { clock, logger, stream } = this.#parts;
    const parts = { ...this.#parts, status: this.#status, observers: this.#observers };
    const session = await openStream(
      parts,
      { fencingToken, deferred: this.#deferred, maySuspend, prepared },
      signal,
    );
    const before = this.#status.read().suspended;
    this.#status.suspend(session.suspended);
    if (session.suspended.length === 0) return session;
    const error = suspensionError(session.suspended);
    this.#status.addError(error.code, error.message);
    this.#requests.fail(error);
    const count = this.#reopening.count + 1;
    this.#reopening = { count, atMs: clock.now() + retryDelayMs(count, RETRY, Math.random()) };
    for (const { reason, table } of session.suspended) {
      if (before.some((each) => each.reason === reason)) continue;
      logger.warn({ stream, table }, `${table} is suspended until this is corrected: ${reason}`);
    }
    return session;
  }

  /**
   * Resolves when the target has everything that the source had committed at the time of the call.
   * Rejects with ERR_INCOMPLETE if rows are still rejected after another try, or if `tables: 'all'`
   * has left out a table.
   */
  caughtUp(options: SyncWaitOptions = {}): Promise<void> {
    return this.#requests.limit('sync.caughtUp', options, async (signal) => {
      await this.drain(signal);
      await this.confirm(signal);
    });
  }

  /** Resolves when every change so far has been applied or rejected. @internal */
  drain(signal: AbortSignal): Promise<void> {
    return this.#request(undefined, signal);
  }

  /** Rejects if the target lacks something after `drain`. @internal */
  async confirm(signal: AbortSignal): Promise<void> {
    const { all } = this.#parts;
    if (this.#status.read().rejected > 0) {
      await this.#request(async (session) => session.expectRepairs(), signal);
      await this.drain(signal);
    }
    const read = () => this.#request((_, each) => this.#readRejected(each), signal);
    await refuseRejectedRows(this.#status.read().rejected, read);
    if (all === undefined) return;
    refuseOmittedTables(await this.#request((_, each) => all.findOmitted(each), signal));
  }

  /**
   * Leaves both databases alone until `resume`, and resolves once this process no longer writes to
   * them. Nothing is lost: the source continues to capture changes. In a cluster, call it on all
   * members.
   */
  async pause(): Promise<void> {
    this.#isPaused = true;
    this.#idle.wake();
    await this.#step;
    const isActive = this.#running !== undefined && this.#stopped === undefined;
    if (this.#isPaused && isActive) this.#status.enter('paused');
  }

  resume(): void {
    this.#isPaused = false;
    this.#resumed.wake();
  }

  /** Copies tables again, all of them by default, while changes continue to be applied. */
  async copy(tables?: readonly string[], options: SyncWaitOptions = {}): Promise<void> {
    this.#checkTables('sync.copy', tables);
    return this.#limitedRequest('copy', options, (session, signal) =>
      session.beginCopies(tables, signal),
    );
  }

  /**
   * Retries the rows that the target has rejected, with their current values. Returns how many it
   * still rejects. This also happens automatically twice a minute.
   */
  async retry(options: SyncWaitOptions = {}): Promise<number> {
    await this.#limitedRequest('retry', options, (session, signal) => session.retry(signal));
    return this.#status.read().rejected;
  }

  /**
   * Compares the target with the source while writes continue, and names the rows that differ. Call
   * it in the process that runs the stream. It rejects if a table cannot be replicated as it is.
   *
   * ```js
   * const { equal, missing, mismatch, extra } = await sync.verify();
   * ```
   */
  verify(options: VerifyOptions = {}): Promise<VerifyReport> {
    const work = async (signal: AbortSignal) => {
      this.#checkTables('sync.verify', options.tables);
      return new TableVerification(
        this.#access('sync.verify', signal, NEEDS_PERSON),
        options,
      ).run();
    };
    return this.#requests.limit('sync.verify', options, work, VERIFY_RULES);
  }

  /**
   * Resolves when the application can move to the target: it has caught up, every row is equal, and
   * its sequences are set. Stop the source's writers first. It rejects with ERR_CUT_OVER while they
   * write, if rows are rejected or differ, and for whatever else the application would miss. When
   * it resolves, the stream is closed, and the target refuses further streams for these tables.
   */
  async cutOver(options: CutOverOptions = {}): Promise<CutOverReport> {
    const work = async (signal: AbortSignal) =>
      cutOver(this.#access('sync.cutOver', signal, ENDS_CUT_OVER), options);
    const report = await this.#requests.limit('sync.cutOver', options, work, CUT_OVER_RULES);
    if (options.dryRun !== true) await this.close();
    return report;
  }

  #access(call: string, signal: AbortSignal, givesUp: GivesUp): StreamAccess {
    const { clock, firstPhase, logger, probes, sink, source, stream, tables } = this.#parts;
    if (sink.findDifferent === undefined) {
      const message = `${call}: the target cannot be compared: its sink has no findDifferent`;
      throw invalidArgument(message);
    }
    // A table may have just been corrected.
    this.#reopening = { atMs: 0, count: 0 };
    this.#failures = 0;
    this.#resumed.wake();
    return {
      source,
      sink,
      findDifferent: sink.findDifferent.bind(sink),
      probes,
      mappings: tables,
      all: this.#parts.all,
      keepsExtraRows: firstPhase !== 'sweep',
      clock,
      signal,
      run: (work) => this.#request(work, signal, givesUp),
      caughtUp: () => this.#request(undefined, signal, givesUp),
      end: () => this.#closing.abort(wasClosed('the replication')),
      warn: (message) => logger.warn({ stream }, message),
      blindTables: () => [...new Set(this.status().blindSpots?.map(({ table }) => table))],
      openProgress: () => new RowProgress(this.#parts, probes.source),
      rejected: () => this.rejected(),
      observe: async (observer, work) => {
        this.#observers.add(observer);
        return work().finally(() => this.#observers.delete(observer));
      },
    };
  }

  #request<T = void>(
    work: SessionWork<T> | undefined,
    signal: AbortSignal,
    givesUp: GivesUp = () => false,
  ): Promise<T> {
    if (this.#closing.signal.aborted) return Promise.reject(wasClosed('the replication'));
    if (this.#stopped !== undefined) return Promise.reject(this.#stopped);
    return this.#requests.add(work, signal, givesUp);
  }

  #checkTables(call: string, tables: readonly string[] | undefined): void {
    if (tables === undefined) return;
    if (!Array.isArray(tables)) throw invalidOption(`${call}: tables`, tables, 'a list of tables');
    const names = this.#parts.tables.map(({ name }) => name);
    for (const table of tables) {
      if (names.includes(table)) continue;
      throw invalidOption(`${call}: tables`, table, `one of ${names.join(', ')}`);
    }
  }

  #limitedRequest(
    call: string,
    options: SyncWaitOptions,
    work: SessionWork<void> | undefined,
  ): Promise<void> {
    return this.#requests.limit(`sync.${call}`, options, (each) => this.#request(work, each));
  }

  /**
   * Returns the rejected rows with their reasons. For a `KvSource`, it includes unmappable keys.
   */
  rejected(): Promise<readonly RejectedRow[]> {
    return this.#readRejected(this.#closing.signal);
  }

  async #readRejected(signal: AbortSignal): Promise<readonly RejectedRow[]> {
    const { sink, source, stream } = this.#parts;
    const rejected = await sink.readRejected(stream, signal);
    return [...(source.refused ?? []), ...rejected];
  }

  status(): TableSyncStatus {
    return this.#status.read();
  }

  ddl(): Promise<SyncStatements> {
    return this.#parts.ddl(this.#closing.signal);
  }

  /**
   * Ends the replication for good: closes it, and removes its triggers and its own tables from both
   * databases, unless another stream needs them. It can be repeated after a failure, and warns of
   * each other stream whose triggers remain. In PostgreSQL, the schema `coxswain` stays.
   */
  async uninstall(): Promise<void> {
    await this.close();
    const { logger, owner, readers, sink, source, stream } = this.#parts;
    const { signal } = new AbortController();
    // Only the cursor names the reader in the source, so the cursor is removed last.
    const known = await sink.readCursor?.(stream, signal);
    if (sink.readCursor !== undefined) await source.forget(known, signal);
    // The record of a cutover has to stay, and such a sink can only forget everything.
    const moved = owner && (await findCutOver(sink, stream, signal));
    const last = moved === undefined ? await sink.forget(stream, signal) : moved.cursor;
    if (sink.readCursor === undefined || last !== known) await source.forget(last, signal);
    for (const reader of (await readers?.listReaders(signal)) ?? []) {
      const fact = `the source keeps its triggers for ${streamOf(reader)}`;
      const remedy = `if that one is no longer needed, call ${removalOf(reader.id)}`;
      logger.warn({ stream, reader: reader.id }, `sync.uninstall: ${fact}; ${remedy}`);
    }
  }

  /** Ends the replication. It resumes from its cursor when it is started again. */
  async close(): Promise<void> {
    this.#closing.abort(wasClosed('the replication'));
    this.#requests.rejectAll(wasClosed('the replication'));
    await this.#running;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
