// Replication metrics: the lag of each peer, errors, and stalled tasks.

import type { Cancel, Clock } from '../../contracts/index.ts';
import { printable } from '../../errors.ts';
import { systemClock } from '../../host/index.ts';
import {
  BOOLEAN,
  checkArgument,
  checkOptions,
  FUNCTION,
  oneOf,
  type Rule,
  type Rules,
  TEXT,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import { textStart } from '../../lib/clip.ts';
import type { Reading, Readings } from '../alerts/alert-rule.ts';
import { momentOf } from '../clock-pair.ts';
import { type MonitoredNode, memberLabels } from '../member-labels.ts';
import type { Metric, MetricSource } from '../metric.ts';
import { CheckRecord, type CheckReport, checkReport, type FollowedCheck } from './check-record.ts';
import { type EngineTaskReport, EngineTasks, type FollowedTask } from './engine-tasks.ts';
import { type MonitorPart, metricsOf, readingsOf, SYNC } from './monitor-table.ts';
import { type PeerContact, PeerPresence } from './peer-presence.ts';
import { PeerStats, type SyncMetrics } from './peer-stats.ts';
import { type StreamReport, StreamStats, type SyncError } from './stream-stats.ts';
import {
  checkAbout,
  checkProgress,
  type SyncProgress,
  SyncRun,
  type SyncTaskAbout,
  type TaskReport,
} from './sync-run.ts';

/** The options of `SyncMonitor`. */
export interface SyncMonitorOptions {
  /** The window for `sync_success_rate`, in ms. Default 300,000. */
  readonly windowMs?: number;
  /** A task is stalled after this many ms with pending work but no progress. Default 30,000. */
  readonly stallMs?: number;
  /** Its cluster and id become labels of the metrics. */
  readonly node?: MonitoredNode;
  /** Default: the system clock. */
  readonly clock?: Clock;
}

/** The metrics and the state of one peer. */
export interface PeerReport extends SyncMetrics {
  /** `paused`: this process does not replicate with it. `stopped`: the last run failed. */
  readonly state: 'syncing' | 'current' | 'paused' | 'stopped';
  readonly isStalled: boolean;
}

/** A summary of all replication that a `SyncMonitor` follows. */
export interface SyncMonitorStatus {
  /** When a run was last completed without a failure, in ms since 1970. */
  readonly lastSyncTime: number | undefined;
  readonly recordsSynced: number;
  readonly errorCount: number;
  /** The last ten errors, oldest first. */
  readonly recentErrors: readonly SyncError[];
  readonly peers: Readonly<Record<string, PeerReport>>;
}

const MAX_ERRORS = 10;
const MAX_TEXT = 200;
const CHANGE: Rule = { accepted: '1 or -1', accepts: (value) => value === 1 || value === -1 };
const TIME: Rule = { accepted: 'a time in ms since 1970', accepts: Number.isFinite };
const OUTCOME = oneOf('completed', 'failed', 'cancelled');
const OPTIONS: Rules = {
  windowMs: wholeNumber(1),
  stallMs: wholeNumber(1),
  node: withMethods('metrics'),
  clock: withMethods('now', 'wallMs'),
};

/**
 * Collects replication metrics for the exporters, alerts and the inspector. `followEngine`,
 * `followChecker` and `followTables` feed it. For your own replication, call the `record…` methods,
 * which throw ERR_INVALID_OPTION for an invalid argument. It is passive: it has no timer, and
 * retries nothing.
 *
 * ```ts
 * const monitor = new SyncMonitor({ node });
 * followEngine(monitor, engine, node);
 * console.log(monitor.metrics('us').sync_lag_ms);
 * ```
 */
export class SyncMonitor implements MetricSource, Readings {
  readonly #clock: Clock;
  readonly #windowMs: number;
  readonly #stallMs: number;
  readonly #node: MonitoredNode | undefined;
  readonly #tasks = new Map<string, SyncRun>();
  readonly #peers = new Map<string, PeerStats>();
  /** By peer and direction. */
  readonly #streams = new Map<string, StreamStats>();
  readonly #checks = new Map<string, CheckRecord>();
  readonly #engineTasks = new EngineTasks();
  readonly #presence = new PeerPresence();
  readonly #updates = new Set<() => void>();
  #lastSyncTime: number | undefined;
  #waiting: number | undefined;
  #errors: readonly SyncError[] = [];

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: SyncMonitorOptions = {}) {
    checkOptions('SyncMonitor', options, OPTIONS);
    const { clock = systemClock, node, stallMs = 30_000, windowMs = 300_000 } = options;
    this.#clock = clock;
    this.#node = node;
    this.#stallMs = stallMs;
    this.#windowMs = windowMs;
  }

  /** Records the start of a run. If the task is already running, nothing changes. */
  recordStart(task: string, about: SyncTaskAbout): void {
    checkArgument('SyncMonitor.recordStart: task', task, TEXT);
    checkAbout('SyncMonitor.recordStart: about', about);
    if (this.#tasks.has(task)) return;
    const record = this.#peer(about.peer);
    const before = record.endedRun(about.direction);
    const moment = momentOf(this.#clock);
    const run = new SyncRun(task, about, moment, before);
    this.#tasks.set(task, run);
    record.begin(run);
    const stream = this.#streams.get(nameOf(about));
    if (stream === undefined) this.#streams.set(nameOf(about), new StreamStats(run, moment.nowMs));
    else stream.begin(run);
  }

  /** Records the progress of a running task. */
  recordProgress(task: string, at: SyncProgress): void {
    checkProgress('SyncMonitor.recordProgress: at', at);
    this.#running('recordProgress', task).move(at, momentOf(this.#clock));
  }

  /** Counts records that were written at their destination. */
  recordSuccess(task: string, records = 1): void {
    checkArgument('SyncMonitor.recordSuccess: records', records, wholeNumber(0));
    const run = this.#running('recordSuccess', task);
    run.records += records;
    const nowMs = this.#clock.now();
    this.#peer(run.about.peer).succeed(records, nowMs);
    this.#streams.get(nameOf(run.about))?.succeed(records, nowMs);
  }

  /** Counts a failed record. An empty `recordId` means that the whole attempt failed. */
  recordError(task: string, recordId: string, error: unknown): void {
    checkArgument('SyncMonitor.recordError: recordId', recordId, TEXT);
    const run = this.#running('recordError', task);
    run.errors += 1;
    this.#peer(run.about.peer).fail(this.#clock.now());
    const { code, message } = textOf(error);
    const known = { task, recordId, code, message, at: this.#clock.wallMs() };
    this.#errors = [...this.#errors, known].slice(-MAX_ERRORS);
    this.#streams.get(nameOf(run.about))?.fail(known);
  }

  /** Counts the retry of a failed attempt. */
  recordRetry(task: string): void {
    this.#peer(this.#running('recordRetry', task).about.peer).retries += 1;
  }

  /** Records that a conflict was found (1) or resolved (-1). */
  recordConflict(peer: string, change: 1 | -1): void {
    checkArgument('SyncMonitor.recordConflict: peer', peer, TEXT);
    checkArgument('SyncMonitor.recordConflict: change', change, CHANGE);
    const record = this.#peer(peer);
    record.conflicts = Math.max(0, record.conflicts + change);
  }

  /** Sets the number of open conflicts with a site. `followEngine` calls this. */
  recordOpenConflicts(peer: string, count: number): void {
    checkArgument('SyncMonitor.recordOpenConflicts: peer', peer, TEXT);
    checkArgument('SyncMonitor.recordOpenConflicts: count', count, wholeNumber(0));
    this.#peer(peer).storedConflicts = count;
  }

  /** Sets the number of evicted losers of conflicts with a site. `followEngine` calls this. */
  recordEvictedConflicts(peer: string, count: number): void {
    checkArgument('SyncMonitor.recordEvictedConflicts: peer', peer, TEXT);
    checkArgument('SyncMonitor.recordEvictedConflicts: count', count, wholeNumber(0));
    this.#peer(peer).evictedConflicts = count;
  }

  /**
   * Feeds `sync_silent_ms`, `sync_paused_ms` and `sync_unsent`. Without `contact`, the peer is no
   * longer followed here, which ends its alerts. `followEngine` calls this.
   */
  recordContact(peer: string, contact?: PeerContact): void {
    checkArgument('SyncMonitor.recordContact: peer', peer, TEXT);
    if (contact !== undefined) {
      checkArgument('SyncMonitor.recordContact: isPaused', contact?.isPaused, BOOLEAN);
      checkArgument('SyncMonitor.recordContact: heardAt', contact.heardAt, TIME);
      checkArgument('SyncMonitor.recordContact: unsent', contact.unsent ?? 0, wholeNumber(0));
    }
    this.#presence.record(peer, contact, momentOf(this.#clock));
  }

  /** Feeds `sync_waiting`. A member that does not lead passes undefined. @internal */
  recordRestoreWait(isWaiting: boolean | undefined): void {
    if ((isWaiting ?? this.#waiting) !== undefined) this.#waiting = Number(isWaiting ?? false);
  }

  /** Records the end of a run. Unless it was cancelled, its lag is reported until the next run. */
  recordEnd(task: string, outcome: 'completed' | 'failed' | 'cancelled'): void {
    checkArgument('SyncMonitor.recordEnd: outcome', outcome, OUTCOME);
    const run = this.#running('recordEnd', task);
    this.#tasks.delete(task);
    const record = this.#peer(run.about.peer);
    record.end(run, outcome);
    const stream = this.#streams.get(nameOf(run.about));
    const other = record.running(run.about.direction);
    if (other === undefined) stream?.end(outcome);
    else stream?.begin(other);
    if (outcome === 'completed' && run.errors === 0) this.#lastSyncTime = this.#clock.wallMs();
  }

  /** Records a completed consistency check. Throws ERR_INVALID_OPTION. */
  recordCheck(report: FollowedCheck): void {
    checkReport('SyncMonitor.recordCheck: report', report);
    this.#check(report.site).complete(report, momentOf(this.#clock));
  }

  /** Records a failed consistency check. The last result stays. Throws ERR_INVALID_OPTION. */
  recordCheckFailure(peer: string, error: unknown): void {
    checkArgument('SyncMonitor.recordCheckFailure: peer', peer, TEXT);
    this.#check(peer).fail({ ...textOf(error), at: this.#clock.wallMs() });
  }

  /** Drops the last result for a peer that is no longer checked here, which ends its alert. */
  forgetCheck(peer: string): void {
    checkArgument('SyncMonitor.forgetCheck: peer', peer, TEXT);
    this.#checks.get(peer)?.forget();
  }

  /** Adds the tasks that `list` returns to `engineTasks()`. `followEngine` calls this. */
  followTasks(list: () => readonly FollowedTask[]): Cancel {
    checkArgument('SyncMonitor.followTasks: list', list, FUNCTION);
    return this.#engineTasks.follow(list);
  }

  /** The wall clock that `oldestAtMs` refers to, in ms since 1970. */
  wallMs(): number {
    return this.#clock.wallMs();
  }

  /** Calls `update` before each reading, so that it can record what has happened since. */
  follow(update: () => void): Cancel {
    this.#updates.add(update);
    return () => void this.#updates.delete(update);
  }

  /** Returns the metrics for one peer, or for all. For all, the lags are the largest ones. */
  metrics(peer?: string): SyncMetrics {
    this.#update();
    const records = [...this.#peers].flatMap(([name, record]) => {
      return peer === undefined || peer === name ? [record] : [];
    });
    return PeerStats.metrics(records, momentOf(this.#clock));
  }

  /** Returns the active runs. */
  tasks(): readonly TaskReport[] {
    this.#update();
    const moment = momentOf(this.#clock);
    return [...this.#tasks.values()].map((task) => task.report(moment));
  }

  /** The tasks from `engine.tasks`, the oldest first. Their records count in `streams()`. */
  engineTasks(): readonly EngineTaskReport[] {
    return this.#engineTasks.reports();
  }

  /** The last consistency check with each peer. */
  checks(): readonly CheckReport[] {
    this.#update();
    return [...this.#checks].flatMap(([peer, { failure, last }]) => {
      return last === undefined && failure === undefined ? [] : [{ peer, last, failure }];
    });
  }

  /** Returns a summary of all peers, with the last errors. */
  status(): SyncMonitorStatus {
    this.#update();
    const moment = momentOf(this.#clock);
    const records = [...this.#peers.values()];
    const reports = [...this.#peers].map(([name, record]) => {
      const isStalled = record.isStalled(this.#stallMs, moment);
      const metrics = PeerStats.metrics([record], moment);
      return [name, { ...metrics, state: record.state, isStalled }] as const;
    });
    return {
      lastSyncTime: this.#lastSyncTime,
      recordsSynced: records.reduce((sum, each) => sum + each.succeeded, 0),
      errorCount: records.reduce((sum, each) => sum + each.failed, 0),
      recentErrors: this.#errors,
      peers: Object.fromEntries(reports),
    };
  }

  /** Returns each direction for each peer, including those that are paused or have caught up. */
  streams(): readonly StreamReport[] {
    this.#update();
    const moment = momentOf(this.#clock);
    return [...this.#streams.values()].map((stream) => stream.report(this.#stallMs, moment));
  }

  /** Returns the metrics for the exporters. */
  collect(): readonly Metric[] {
    return metricsOf(SYNC, this.#parts('metrics'));
  }

  /** Returns the readings for an `AlertManager`. */
  read(): readonly Reading[] {
    return readingsOf(this.#parts('readings'));
  }

  #parts(use: 'metrics' | 'readings'): readonly MonitorPart[] {
    // A reading has no labels, so the state is part of its name.
    const keyOfTasks = (state: string) =>
      use === 'metrics' ? 'sync_tasks' : `sync_tasks_${state}`;
    this.#update();
    const moment = momentOf(this.#clock);
    const labels = memberLabels(this.#node);
    const peers = [...this.#peers].map(([peer, record]) => {
      const isStalled = record.isKnown
        ? Number(record.isStalled(this.#stallMs, moment))
        : undefined;
      const values = {
        ...PeerStats.metrics([record], moment),
        error_count: record.failed,
        conflicts_evicted: record.evictedConflicts,
        sync_stalled: isStalled,
      };
      // A current peer may stay idle for ever, without a success rate that could resolve an alert.
      const isOver = !record.isKnown || record.state === 'current';
      return { of: peer, labels: { ...labels, peer }, values, isOver };
    });
    const checks = [...this.#checks].map(([peer, record]) => {
      const values = record.values(moment);
      return { of: peer, labels: { ...labels, peer }, values, isOver: record.last === undefined };
    });
    const presence = this.#presence.parts(labels, moment, use);
    const tasks = this.#engineTasks.parts(labels, keyOfTasks);
    const site = { of: undefined, labels, values: { sync_waiting: this.#waiting } };
    return [...peers, ...presence, ...checks, ...tasks, site];
  }

  #check(peer: string): CheckRecord {
    const record = this.#checks.get(peer) ?? new CheckRecord();
    this.#checks.set(peer, record);
    return record;
  }

  #update(): void {
    for (const update of this.#updates) update();
  }

  #peer(name: string): PeerStats {
    const record = this.#peers.get(name) ?? new PeerStats(this.#windowMs);
    this.#peers.set(name, record);
    return record;
  }

  #running(call: string, task: string): SyncRun {
    const run = this.#tasks.get(task);
    const started = { accepted: 'a task that was started', accepts: () => run !== undefined };
    checkArgument(`SyncMonitor.${call}: task`, task, started);
    return run as SyncRun;
  }
}

function nameOf({ direction, peer }: SyncTaskAbout): string {
  return `${direction} ${peer}`;
}

function textOf(error: unknown): Pick<SyncError, 'code' | 'message'> {
  const isObject = typeof error === 'object' && error !== null;
  const { code = 'unknown', message = String(error) } = isObject
    ? (error as Partial<SyncError>)
    : {};
  return { code: String(code), message: printable(textStart(String(message), MAX_TEXT)) };
}
