// The statistics of one direction of replication across all its runs, also while it is paused.

import { TimeWindow } from '../../host/index.ts';
import type { ClockPair } from '../clock-pair.ts';
import type { SyncRun, SyncTaskAbout } from './sync-run.ts';

/** A recent replication error. */
export interface SyncError {
  readonly task: string;
  /** The record that failed; empty if the whole attempt did. */
  readonly recordId: string;
  readonly code: string;
  /** At most 200 characters. */
  readonly message: string;
  /** In ms since 1970. */
  readonly at: number;
}

/** The state of the changes that go to a peer, or come from it. */
export interface StreamReport extends Required<SyncTaskAbout> {
  /**
   * - `current`: nothing is missing.
   * - `syncing`: changes are in flight.
   * - `copying`: a full copy is running, which takes longer.
   * - `failing`: the last attempt failed, and is being retried. `reason` says why.
   * - `stopped`: the last run failed, and is not retried.
   * - `paused`: this process does not replicate with the peer.
   */
  readonly state: 'current' | 'syncing' | 'copying' | 'failing' | 'stopped' | 'paused';
  readonly reason: string | undefined;
  /** True if work has been pending for a while without progress. */
  readonly isStalled: boolean;
  /** The number of changes that are missing at the destination. Undefined if it is unknown. */
  readonly lag: number | undefined;
  /** The age of the oldest of them, in ms. Undefined while it is paused. */
  readonly lagMs: number | undefined;
  /** The number of records written since the monitor was created. */
  readonly records: number;
  /** The records written per second, over the last 30 seconds. */
  readonly perSecond: number;
  /** The fraction of the backlog that is done, from 0 to 1. Undefined without a backlog. */
  readonly done: number | undefined;
  /** The estimated time left, in ms. Undefined if there is no reliable estimate. */
  readonly etaMs: number | undefined;
  /** The number of records that the destination refuses now. */
  readonly refused: number;
  /** The last ten errors, oldest first. */
  readonly recentErrors: readonly SyncError[];
}

const MAX_ERRORS = 10;
const PACE_MS = 30_000;
const UNKNOWN = {
  reason: undefined,
  isStalled: false,
  lag: undefined,
  lagMs: undefined,
  done: undefined,
  etaMs: undefined,
  refused: 0,
};

export class StreamStats {
  readonly #startedMs: number;
  readonly #pace = new TimeWindow(PACE_MS, () => ({ records: 0 }));
  #run: SyncRun;
  #outcome: 'completed' | 'failed' | 'cancelled' | undefined;
  #records = 0;
  #errors: readonly SyncError[] = [];

  constructor(run: SyncRun, nowMs: number) {
    this.#run = run;
    this.#startedMs = nowMs;
  }

  /** Of several concurrent runs, the latest one counts. */
  begin(run: SyncRun): void {
    this.#run = run;
    this.#outcome = undefined;
  }

  succeed(records: number, nowMs: number): void {
    this.#records += records;
    this.#pace.current(nowMs).records += records;
  }

  fail(error: SyncError): void {
    this.#errors = [...this.#errors, error].slice(-MAX_ERRORS);
  }

  /** Records that the last active run has ended. */
  end(outcome: 'completed' | 'failed' | 'cancelled'): void {
    this.#outcome = outcome;
  }

  report(stallMs: number, moment: ClockPair): StreamReport {
    const run = this.#run;
    const { direction, kind = 'site', peer } = run.about;
    const state = this.#state();
    const written = this.#pace.parts(moment.nowMs).reduce((sum, part) => sum + part.records, 0);
    const overMs = Math.min(PACE_MS, Math.max(1000, moment.nowMs - this.#startedMs));
    const known = {
      peer,
      kind,
      direction,
      state,
      records: this.#records,
      recentErrors: this.#errors,
      perSecond: (written / overMs) * 1000,
    };
    // While it is paused, this process does not know the peer's progress.
    if (state === 'paused') return { ...known, ...UNKNOWN };
    return {
      ...known,
      reason: run.reason,
      isStalled: run.stalledForMs(moment) >= stallMs,
      lag: run.lag,
      lagMs: run.lagMs(moment),
      done: run.done,
      etaMs: run.report(moment).etaMs,
      refused: run.refused,
    };
  }

  #state(): StreamReport['state'] {
    const run = this.#run;
    if (this.#outcome === 'cancelled') return 'paused';
    if (this.#outcome === 'failed') return 'stopped';
    if (run.reason !== undefined) return 'failing';
    if (run.isBusy) return 'copying';
    return run.isBehind ? 'syncing' : 'current';
  }
}
