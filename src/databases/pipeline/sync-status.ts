// The state, the counters and the lag that `TableSync.status` reports.
import type { Clock, SourceDescription, SuspendedTable } from '../../contracts/index.ts';
import { pointToRejected } from './incomplete-target.ts';

/** The state of a stream. `TableSyncStatus.state` explains each one. */
export type TableSyncState =
  'idle' | 'starting' | 'copying' | 'running' | 'incomplete' | 'paused' | 'retrying' | 'stopped';

/** A failed attempt, as `status().recentErrors` lists it. */
export interface TableSyncError {
  readonly time: Date;
  readonly code: string;
  readonly message: string;
}

/** The result of `TableSync.status`. */
export interface TableSyncStatus {
  /**
   * - `idle`: this process does not run the stream, because another one leads or it is closed.
   * - `starting`: it is connecting to both databases.
   * - `copying`: whole tables are being copied. Changes are applied as well.
   * - `running`: changes are applied as they arrive.
   * - `incomplete`: as `running`, but rows are rejected. `rejected()` lists them.
   * - `paused`: `pause` was called. The source continues to capture changes.
   * - `retrying`: the last attempt has failed, or a table is suspended. `reason` says why, and the
   * stream resumes automatically.
   * - `stopped`: the stream cannot continue. `reason` says why.
   */
  readonly state: TableSyncState;
  readonly reason: string | undefined;
  /** Tables that wait until they are corrected, while the others are replicated. */
  readonly suspended: readonly SuspendedTable[];
  /** With `tables: 'all'`, the tables that could not be taken at the start. */
  readonly skipped: readonly SuspendedTable[];
  /** The accepted blind spots, in which `caughtUp` can miss rows. Absent if there are none. */
  readonly blindSpots?: SourceDescription['blindSpots'];
  /** When this process was last caught up. */
  readonly lastSyncTime: Date | undefined;
  /** How many rows this process has written or deleted. */
  readonly recordsSynced: number;
  /** How many attempts have failed. */
  readonly errorCount: number;
  /** The last ten, the newest last. */
  readonly recentErrors: readonly TableSyncError[];
  /** The number of rows that the target refuses. `rejected()` lists them. */
  readonly rejected: number;
  /** How long the oldest unapplied change has waited, in ms, as far as is known. */
  readonly lagMs: number;
  /**
   * The size of the change records in PostgreSQL, in bytes, as of the last half minute. If it keeps
   * growing, some stream lags, or was abandoned without `uninstall`.
   */
  readonly retainedBytes: number | undefined;
}

const WAITS: Readonly<Partial<Record<TableSyncState, string>>> = {
  idle: 'this process does not run the stream',
  paused: 'the stream is paused',
  copying: 'tables are still being copied',
};

/** Explains why a call that waits for the stream has not ended, if the status shows a reason. */
export function explainWait({ reason, state }: TableSyncStatus): string | undefined {
  return reason ?? WAITS[state];
}

const MAX_ERRORS = 10;
const ACTIVE: readonly TableSyncState[] = ['starting', 'copying', 'running'];

export class StatusKeeper {
  readonly #clock: Clock;
  readonly #skipped: readonly SuspendedTable[];
  #state: TableSyncState = 'idle';
  #reason: string | undefined;
  #lastSyncTime: Date | undefined;
  #recordsSynced = 0;
  #errorCount = 0;
  #recentErrors: readonly TableSyncError[] = [];
  #rejected = 0;
  #refused = 0;
  /** Since when the target has lacked a change, by the clock. */
  #behindSince: number | undefined;
  #retainedBytes: number | undefined;
  #suspended: readonly SuspendedTable[] = [];
  #suspendedSince: number | undefined;
  #blindSpots: SourceDescription['blindSpots'];

  constructor(clock: Clock, skipped: readonly SuspendedTable[]) {
    this.#skipped = skipped;
    this.#clock = clock;
  }

  enter(state: TableSyncState): void {
    this.#state = state;
    this.#reason = undefined;
    if (state === 'paused') this.receive(0);
    // The lag is that of the process that runs the stream.
    if (state !== 'idle') return;
    this.#behindSince = undefined;
    this.suspend([]);
  }

  describe({ blindSpots }: SourceDescription): void {
    this.#blindSpots = blindSpots?.length ? blindSpots : undefined;
  }

  suspend(tables: readonly SuspendedTable[]): void {
    this.#suspended = tables;
    if (tables.length === 0) this.#suspendedSince = undefined;
    else this.#suspendedSince ??= this.#clock.now();
  }

  /** `ageMs`: how old the oldest of the changes is. */
  receive(ageMs: number): void {
    this.#behindSince ??= this.#clock.now() - ageMs;
  }

  /** The number of rows that the source itself cannot read. */
  refuse(rows: number): void {
    this.#refused = rows;
  }

  countRejected(rejected: number): void {
    this.#rejected = rejected;
  }

  apply(records: number, rejected: number): void {
    this.#recordsSynced += records;
    this.countRejected(rejected);
    this.#behindSince = undefined;
  }

  retain(bytes: number | undefined): void {
    this.#retainedBytes = bytes;
  }

  catchUp(): void {
    this.#behindSince = undefined;
    this.#lastSyncTime = new Date(this.#clock.wallMs());
  }

  fail(state: 'retrying' | 'stopped', code: string, message: string): void {
    this.#state = state;
    this.#reason = message;
    // New changes pile up from now on, although they cannot be counted.
    this.#behindSince ??= this.#clock.now();
    this.addError(code, message);
  }

  addError(code: string, message: string): void {
    this.#errorCount++;
    const error = { time: new Date(this.#clock.wallMs()), code, message };
    this.#recentErrors = [...this.#recentErrors, error].slice(-MAX_ERRORS);
  }

  #shownState(rejected: number): Pick<TableSyncStatus, 'state' | 'reason'> {
    if (this.#suspended.length > 0 && ACTIVE.includes(this.#state)) {
      return { state: 'retrying', reason: this.#suspended.map(({ reason }) => reason).join('; ') };
    }
    if (rejected > 0 && this.#state === 'running') {
      return { state: 'incomplete', reason: pointToRejected(rejected) };
    }
    return { state: this.#state, reason: this.#reason };
  }

  read(): TableSyncStatus {
    const since = this.#suspendedSince ?? this.#behindSince;
    const rejected = this.#rejected + this.#refused;
    return {
      ...this.#shownState(rejected),
      suspended: this.#suspended,
      skipped: this.#skipped,
      ...(this.#blindSpots && { blindSpots: this.#blindSpots }),
      lastSyncTime: this.#lastSyncTime,
      recordsSynced: this.#recordsSynced,
      errorCount: this.#errorCount,
      recentErrors: this.#recentErrors,
      rejected,
      retainedBytes: this.#retainedBytes,
      lagMs: since === undefined ? 0 : Math.max(0, Math.round(this.#clock.now() - since)),
    };
  }
}
