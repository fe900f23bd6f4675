// Decides which run of a job is due, from what the cluster has recorded.
import type { JobRun, RunRecord } from '../../kv/job-status/index.ts';

/** The work of one run is started this often, by all processes together. */
export const MAX_ATTEMPTS = 5;
/** `once` remembers a run that has succeeded for this long, plus the time to the next run. */
export const MIN_KEEP_MS = 3_600_000;

export interface JobProgress {
  /** The planned time of the last run that has succeeded. */
  readonly checkpointMs: number;
  /** A run up to this planned time is skipped, unless a process has begun it. */
  readonly skippedMs: number;
  readonly record: RunRecord;
}

/** No run up to this planned time is left. */
export function doneMsOf({ checkpointMs, record }: JobProgress): number {
  const { lastRun, running } = record;
  const last = running ?? lastRun;
  if (last === undefined) return checkpointMs;
  const isOver =
    lastRun?.result === 'succeeded' || countedAttempts(record, last.dueAt) >= MAX_ATTEMPTS;
  // Once a run has begun, the earlier ones are skipped.
  return Math.max(checkpointMs, isOver && running === undefined ? last.dueAt : last.dueAt - 1);
}

/** `latestMs` is the last planned time up to `nowMs`. Returns undefined if no run is due. */
export function dueMsOf(
  progress: JobProgress,
  latestMs: number,
  nowMs: number,
): number | undefined {
  const { record, skippedMs } = progress;
  const doneMs = doneMsOf(progress);
  if (latestMs > Math.max(doneMs, skippedMs)) return latestMs;
  const begun: Partial<JobRun> = record.running ?? record.lastRun ?? {};
  const { dueAt = doneMs, durationMs = 0, startedAt = 0 } = begun;
  if (dueAt <= doneMs || dueAt > nowMs) return undefined;
  // The attempt may have succeeded just before its process died, which `once` must still know.
  const isRemembered = dueAt === latestMs || nowMs < startedAt + durationMs + MIN_KEEP_MS;
  return isRemembered ? dueAt : undefined;
}

/** The attempts that have begun, without those that closing has interrupted. */
export function countedAttempts({ lastRun, running }: RunRecord, dueMs: number): number {
  if (running !== undefined) return running.dueAt === dueMs ? running.attempts : 0;
  if (lastRun?.dueAt !== dueMs) return 0;
  const { attempts = 1, result } = lastRun;
  return result === 'failed' ? attempts : Math.max(0, attempts - 1);
}
