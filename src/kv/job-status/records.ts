// The keys of a job in the namespace `.cluster`, and their contents as JSON.

/** One attempt at a run of a job. Times are in ms since 1970. */
export interface JobRun {
  /** The planned time. */
  readonly dueAt: number;
  /**
   * `interrupted`: its process closed, or stopped the job. `unknown`: a process of an earlier
   * release has run it, and the other fields are absent.
   */
  readonly result: 'succeeded' | 'failed' | 'interrupted' | 'unknown';
  readonly startedAt?: number | undefined;
  readonly durationMs?: number | undefined;
  /** How often that process has started this run. */
  readonly attempts?: number | undefined;
  /** The host and the id of that process. */
  readonly process?: string | undefined;
  /** The beginning of the error's message. */
  readonly error?: string | undefined;
}

export interface StoredSchedule {
  /** A period in ms, or a cron expression followed by its time zone. */
  readonly text: string;
  readonly sinceMs: number;
}

/** Only for display: whether a job runs never depends on it. */
export interface RunRecord {
  /** The `text` of the schedule from which `nextAt` was calculated. */
  readonly schedule: string;
  readonly nextAt: number | null;
  readonly lastRun?: JobRun | undefined;
}

export function jobKeys(name: string): Record<'checkpoint' | 'lock' | 'runs' | 'schedule', string> {
  return {
    checkpoint: `jobs/${name}`,
    lock: `.every/${name}`,
    runs: `runs/${name}`,
    schedule: `schedules/${name}`,
  };
}
