// What is known of one peer over all runs: totals only rise, and a new run forgets nothing.

import { TimeWindow } from '../../host/index.ts';
import type { Moment } from '../moment.ts';
import type { SyncTask, SyncTaskAbout } from './sync-task.ts';

export interface SyncMetrics {
  /** The number of changes that are not applied. Undefined if nobody can tell. */
  readonly sync_lag: number | undefined;
  /** The age of the oldest of them, in ms. It goes on growing while the peer cannot be reached. */
  readonly sync_lag_ms: number | undefined;
  /** From 0 to 1: records that succeeded, of those tried lately. Undefined if none was tried. */
  readonly sync_success_rate: number | undefined;
  /** Conflicts that are not decided. */
  readonly conflict_count: number;
  readonly retry_count: number;
  readonly records_synced: number;
}

export class PeerRecord {
  succeeded = 0;
  failed = 0;
  retries = 0;
  /** Open conflicts as the host has counted them, and as the engine has. They are the same ones. */
  conflicts = 0;
  storedConflicts = 0;
  readonly #recent: TimeWindow<{ succeeded: number; failed: number }>;
  /** The last run in each direction. One that was cancelled does not count. */
  readonly #runs = new Map<string, SyncTask>();
  readonly #running = new Set<SyncTask>();
  #hasFailed = false;

  constructor(windowMs: number) {
    this.#recent = new TimeWindow(windowMs, () => ({ succeeded: 0, failed: 0 }));
  }

  /** The run that a new one continues. A run that goes on beside it is about something else. */
  endedRun(direction: SyncTaskAbout['direction']): SyncTask | undefined {
    return this.running(direction) === undefined ? this.#runs.get(direction) : undefined;
  }

  /** The latest run in this direction that has not ended. */
  running(direction: SyncTaskAbout['direction']): SyncTask | undefined {
    return [...this.#running].findLast(({ about }) => about.direction === direction);
  }

  begin(run: SyncTask): void {
    this.#running.add(run);
    this.#runs.set(run.about.direction, run);
  }

  end(run: SyncTask, outcome: 'completed' | 'failed' | 'cancelled'): void {
    const { direction } = run.about;
    this.#running.delete(run);
    this.#hasFailed = outcome === 'failed';
    const other = this.running(direction);
    if (other !== undefined) this.#runs.set(direction, other);
    else if (outcome === 'cancelled') this.#runs.delete(direction);
  }

  succeed(records: number, nowMs: number): void {
    this.succeeded += records;
    this.#recent.current(nowMs).succeeded += records;
  }

  fail(nowMs: number): void {
    this.failed += 1;
    this.#recent.current(nowMs).failed += 1;
  }

  /** False if nobody synchronises with it here any more. */
  get isKnown(): boolean {
    return this.#runs.size > 0;
  }

  get state(): 'syncing' | 'current' | 'paused' | 'stopped' {
    if (!this.isKnown) return 'paused';
    if (this.#running.size === 0 && this.#hasFailed) return 'stopped';
    return this.#current.some(({ isBehind }) => isBehind) ? 'syncing' : 'current';
  }

  isStalled(stallMs: number, moment: Moment): boolean {
    return this.#current.some((run) => run.stalledForMs(moment) >= stallMs);
  }

  /** The runs that tell how far the peer is. */
  get #current(): readonly SyncTask[] {
    return [...new Set([...this.#running, ...this.#runs.values()])];
  }

  static metrics(records: readonly PeerRecord[], moment: Moment): SyncMetrics {
    const sum = (value: (record: PeerRecord) => number) => {
      return records.reduce((total, record) => total + value(record), 0);
    };
    const runs = records.flatMap((record) => record.#current);
    const lags = runs.flatMap(({ lag }) => lag ?? []);
    const recent = records.flatMap((record) => record.#recent.parts(moment.nowMs));
    const succeeded = recent.reduce((total, part) => total + part.succeeded, 0);
    const tried = recent.reduce((total, part) => total + part.failed, succeeded);
    return {
      sync_lag: lags.length === 0 ? undefined : Math.max(...lags),
      sync_lag_ms:
        runs.length === 0 ? undefined : Math.max(...runs.map((run) => run.lagMs(moment))),
      sync_success_rate: tried === 0 ? undefined : succeeded / tried,
      conflict_count: sum((record) => Math.max(record.conflicts, record.storedConflicts)),
      retry_count: sum((record) => record.retries),
      records_synced: sum((record) => record.succeeded),
    };
  }
}
