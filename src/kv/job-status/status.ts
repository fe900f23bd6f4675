// Derives the status of a job from its records. Clients may write those, so no field is trusted.

import type { Version } from '../../versions/index.ts';
import type { LockState } from '../index.ts';
import type { JobRun } from './records.ts';

/** A recurring job, as the cluster knows it. Times are in ms since 1970. */
export interface JobStatus {
  readonly name: string;
  /** A cron expression, or a period in ms. */
  readonly schedule: string | number;
  /** The time zone of a cron expression. */
  readonly timeZone?: string | undefined;
  /** The process that holds the job's lock now. Empty if that is of an earlier release. */
  readonly runningIn?: string | undefined;
  /** The latest attempt that has ended. One whose process died is not recorded. */
  readonly lastRun?: JobRun | undefined;
  /** The next planned time. Absent if there is none, or if an earlier release runs the job. */
  readonly nextAt?: number | undefined;
  /** True if `nextAt` passed over a minute ago, and no process has begun that run. */
  readonly isOverdue: boolean;
}

export interface JobRecords {
  readonly schedule: Version;
  readonly checkpoint: Version | undefined;
  readonly runs: Version | undefined;
  readonly lock: LockState | undefined;
}

const OVERDUE_MS = 60_000;
const MAX_RECORD_BYTES = 16 * 1024;
const MAX_DATE_MS = 8.64e15;
const RESULTS = ['succeeded', 'failed', 'interrupted'] as const;

export function statusOf(name: string, records: JobRecords, nowMs: number): JobStatus {
  const runs = Object(jsonIn(records.runs));
  const recorded = runIn(runs.lastRun);
  // The first version of a checkpoint is the time at which the cluster first saw the job.
  const hasRun = (records.checkpoint?.version ?? 0) > 1;
  const doneAt = hasRun ? timeIn(jsonIn(records.checkpoint)) : undefined;
  const isUnrecorded = doneAt !== undefined && doneAt > (recorded?.dueAt ?? -1);
  const planned = timeIn(runs.nextAt);
  const nextAt = planned !== undefined && planned > (doneAt ?? -1) ? planned : undefined;
  const [holder] = records.lock?.holders ?? [];
  const text = textIn(runs.schedule) ?? textIn(Object(jsonIn(records.schedule)).text) ?? '';
  return {
    name,
    ...scheduleIn(text),
    runningIn: holder && (holder.about ?? ''),
    lastRun: isUnrecorded ? { dueAt: doneAt, result: 'unknown' } : recorded,
    nextAt,
    isOverdue: holder === undefined && nextAt !== undefined && nowMs > nextAt + OVERDUE_MS,
  };
}

function scheduleIn(text: string): Pick<JobStatus, 'schedule' | 'timeZone'> {
  if (/^\d{1,16}$/.test(text)) return { schedule: Number(text) };
  const at = text.lastIndexOf(' ');
  if (at === -1) return { schedule: text };
  return { schedule: text.slice(0, at), timeZone: text.slice(at + 1) };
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

function jsonIn(version: Version | undefined): unknown {
  const content = version?.content;
  if (content === undefined || content.length > MAX_RECORD_BYTES) return undefined;
  try {
    return JSON.parse(new TextDecoder().decode(content));
  } catch {
    return undefined;
  }
}

/** A number that a `Date` can hold. */
function timeIn(value: unknown): number | undefined {
  return typeof value === 'number' && value >= 0 && value <= MAX_DATE_MS ? value : undefined;
}

function textIn(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}
