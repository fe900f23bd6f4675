// The statistics of one peer across all runs: totals only rise, and a new run resets nothing.

import { TimeWindow } from '../../host/index.ts';
import type { ClockPair } from '../clock-pair.ts';
import type { SyncRun, SyncTaskAbout } from './sync-run.ts';

/** The replication metrics for one peer, or for all. */
export interface SyncMetrics {
  /** The number of changes that are not yet applied. Undefined if it is unknown. */
  readonly sync_lag: number | undefined;
  /** The age of the oldest of them, in ms. It keeps growing while the peer is unreachable. */
  readonly sync_lag_ms: number | undefined;
  /** The fraction of recent records that succeeded, from 0 to 1. Undefined if there were none. */
  readonly sync_success_rate: number | undefined;
  /** The number of unresolved conflicts. */
  readonly conflict_count: number;
  readonly retry_count: number;
  readonly records_synced: number;
}

export class PeerStats {
  succeeded = 0;
  failed = 0;
  retries = 0;
  /** Open conflicts as counted by the host, and by the engine. Both count the same conflicts. */
  conflicts = 0;
  storedConflicts = 0;
  evictedConflicts = 0;
  readonly #recent: TimeWindow<{ succeeded: number; failed: number }>;
  /** The last run in each direction. One that was cancelled does not count. */
  readonly #runs = new Map<string, SyncRun>();
  readonly #running = new Set<SyncRun>();
  #hasFailed = false;

  constructor(windowMs: number) {
    this.#recent = new TimeWindow(windowMs, () => ({ succeeded: 0, failed: 0 }));
  }

  /** Returns the run that a new one continues. A run that is still active is unrelated. */
  endedRun(direction: SyncTaskAbout['direction']): SyncRun | undefined {
    return this.running(direction) === undefined ? this.#runs.get(direction) : undefined;
  }

  /** The latest run in this direction that has not ended. */
  running(direction: SyncTaskAbout['direction']): SyncRun | undefined {
    return [...this.#running].findLast(({ about }) => about.direction === direction);
  }

  begin(run: SyncRun): void {
    this.#running.add(run);
    this.#runs.set(run.about.direction, run);
  }

  end(run: SyncRun, outcome: 'completed' | 'failed' | 'cancelled'): void {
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

  /** False if this process no longer replicates with the peer. */
  get isKnown(): boolean {
    return this.#runs.size > 0;
  }

  get state(): 'syncing' | 'current' | 'paused' | 'stopped' {
    if (!this.isKnown) return 'paused';
    if (this.#running.size === 0 && this.#hasFailed) return 'stopped';
    return this.#current.some(({ isBehind }) => isBehind) ? 'syncing' : 'current';
  }

  isStalled(stallMs: number, moment: ClockPair): boolean {
    return this.#current.some((run) => run.stalledForMs(moment) >= stallMs);
  }

  /** The runs that determine the peer's lag. */
  get #current(): readonly SyncRun[] {
    return [...new Set([...this.#running, ...this.#runs.values()])];
  }

  static metrics(records: readonly PeerStats[], moment: ClockPair): SyncMetrics {
    const sum = (value: (record: PeerStats) => number) => {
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
