// The keys of a job in the namespace `.cluster`, and their contents as JSON. Clients may write
// those keys, so no field is trusted.

/** One attempt at a run of a job. Times are in ms since 1970. */
export interface JobRun {
  /** The planned time. */
  readonly dueAt: number;
  /**
   * `failed`: the work threw, its writes were refused, or its process died or lost the lock.
   * `interrupted`: its process closed, or stopped the job. `unknown`: the run is done, but its
   * process has recorded no result, and the other fields are absent.
   */
  readonly result: 'succeeded' | 'failed' | 'interrupted' | 'unknown';
  readonly startedAt?: number | undefined;
  /** Absent if the attempt's process has not recorded its end. */
  readonly durationMs?: number | undefined;
  /** The number of this attempt among those of all processes. Interrupted ones do not count. */
  readonly attempts?: number | undefined;
  /** The host and the id of the attempt's process. */
  readonly process?: string | undefined;
  /** The beginning of the error's message. */
  readonly error?: string | undefined;
}

export interface StoredSchedule {
  /** A period in ms, or a cron expression followed by its time zone. */
  readonly text: string;
  readonly sinceMs: number;
}

/** An attempt that has begun, and whose end is not recorded. */
export interface BegunAttempt {
  readonly dueAt: number;
  readonly attempts: number;
  readonly startedAt: number | undefined;
  readonly process: string | undefined;
}

export interface RunRecord {
  /** The `text` of the schedule from which `nextAt` was calculated. Both are only for display. */
  readonly schedule?: string | undefined;
  readonly nextAt?: number | null | undefined;
  readonly lastRun?: JobRun | undefined;
  /** A process of 0.8.0 does not write this field, and drops it. */
  readonly running?: BegunAttempt | undefined;
}

const MAX_DATE_MS = 8.64e15;
const RESULTS = ['succeeded', 'failed', 'interrupted'] as const;
const LOST = "its process has ended, or has lost the job's lock";

export function jobKeys(name: string): Record<'checkpoint' | 'lock' | 'runs' | 'schedule', string> {
  return {
    checkpoint: `jobs/${name}`,
    lock: `.every/${name}`,
    runs: `runs/${name}`,
    schedule: `schedules/${name}`,
  };
}

/** Leaves out the fields that are not valid. */
export function runRecordIn(value: unknown): RunRecord {
  const record = Object(value);
  const begun = runIn(record.running);
  return {
    schedule: textIn(record.schedule),
    nextAt: timeIn(record.nextAt) ?? null,
    lastRun: runIn(record.lastRun),
    running: begun && {
      dueAt: begun.dueAt,
      attempts: begun.attempts ?? 1,
      startedAt: begun.startedAt,
      process: begun.process,
    },
  };
}

/** The result of an attempt that is still open although its process no longer holds the lock. */
export function lostRun(attempt: BegunAttempt): JobRun {
  return { ...attempt, result: 'failed', error: LOST };
}

function runIn(value: unknown): JobRun | undefined {
  const run = Object(value);
  const dueAt = timeIn(run.dueAt);
  if (dueAt === undefined) return undefined;
  return {
    dueAt,
    result: RESULTS.find((result) => result === run.result) ?? 'unknown',
    startedAt: timeIn(run.startedAt),
    durationMs: timeIn(run.durationMs),
    attempts: timeIn(run.attempts),
    process: textIn(run.process),
    error: textIn(run.error),
  };
}

/** A number that a `Date` can hold. */
export function timeIn(value: unknown): number | undefined {
  return typeof value === 'number' && value >= 0 && value <= MAX_DATE_MS ? value : undefined;
}

export function textIn(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}
