// What is known of one direction of a synchronisation over all its runs, also while it is paused.

import { TimeWindow } from '../../host/index.ts';
import type { Moment } from '../moment.ts';
import type { SyncTask, SyncTaskAbout } from './sync-task.ts';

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

/** What a monitor knows of the changes that go to a peer, or come from it. */
export interface StreamReport extends Required<SyncTaskAbout> {
  /**
   * - `current`: nothing is missing. `syncing`: changes are on their way.
   * - `copying`: everything is being copied, which takes longer.
   * - `failing`: the last attempt has failed, and it is tried again. `reason` says why.
   * - `stopped`: the last run has failed, and nobody tries again.
   * - `paused`: nobody synchronises with the peer here.
   */
  readonly state: 'current' | 'syncing' | 'copying' | 'failing' | 'stopped' | 'paused';
  readonly reason: string | undefined;
  /** True if there has been something to do for a while, and nothing moves. */
  readonly isStalled: boolean;
  /** The number of changes that are missing at the destination. Undefined if nobody can tell. */
  readonly lag: number | undefined;
  /** The age of the oldest of them, in ms. Undefined while it is paused. */
  readonly lagMs: number | undefined;
  /** The number of records that were written since the monitor was made. */
  readonly records: number;
  /** How many were written in a second, over the last half minute. */
  readonly perSecond: number;
  /** From 0 to 1: how much is done of what was missing. Undefined if nothing is. */
  readonly done: number | undefined;
  /** The time left, in ms. Undefined if it would be a guess. */
  readonly etaMs: number | undefined;
  /** The number of records that the destination refuses now. */
  readonly refused: number;
  /** The last ten, the latest at the end. */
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

export class StreamRecord {
  readonly #startedMs: number;
  readonly #pace = new TimeWindow(PACE_MS, () => ({ records: 0 }));
  #run: SyncTask;
  #outcome: 'completed' | 'failed' | 'cancelled' | undefined;
  #records = 0;
  #errors: readonly SyncError[] = [];

  constructor(run: SyncTask, nowMs: number) {
    this.#run = run;
    this.#startedMs = nowMs;
  }

  /** Of several runs at the same time, the latest one counts. */
  begin(run: SyncTask): void {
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

  /** The last run that was still going on has ended. */
  end(outcome: 'completed' | 'failed' | 'cancelled'): void {
    this.#outcome = outcome;
  }

  report(stallMs: number, moment: Moment): StreamReport {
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
    // Nobody here knows how far the peer is meanwhile.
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
