// Derives the status of a job from its records. Clients may write those, so no field is trusted.

import type { Version } from '../../versions/index.ts';
import type { LockState } from '../index.ts';
import { type JobRun, lostRun, runRecordIn, textIn, timeIn } from './records.ts';

/** A recurring job, as the cluster knows it. Times are in ms since 1970. */
export interface JobStatus {
  readonly name: string;
  /** A cron expression, or a period in ms. */
  readonly schedule: string | number;
  /** The time zone of a cron expression. */
  readonly timeZone?: string | undefined;
  /** The process that holds the job's lock now. Empty if that is of an earlier release. */
  readonly runningIn?: string | undefined;
  /** The latest attempt that has ended. If its process has died, the attempt has failed. */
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

export function statusOf(name: string, records: JobRecords, nowMs: number): JobStatus {
  const { lastRun, nextAt: planned, running, schedule } = runRecordIn(jsonIn(records.runs));
  const [holder] = records.lock?.holders ?? [];
  // The first version of a checkpoint is the time at which the cluster first saw the job.
  const hasRun = (records.checkpoint?.version ?? 0) > 1;
  const doneAt = hasRun ? timeIn(jsonIn(records.checkpoint)) : undefined;
  const isLost = running !== undefined && holder === undefined && running.dueAt > (doneAt ?? -1);
  const recorded = isLost ? lostRun(running) : lastRun;
  const isUnrecorded = doneAt !== undefined && doneAt > (recorded?.dueAt ?? -1);
  const nextAt = typeof planned === 'number' && planned > (doneAt ?? -1) ? planned : undefined;
  const text = schedule ?? textIn(Object(jsonIn(records.schedule)).text) ?? '';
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

export function jsonIn(version: Version | undefined): unknown {
  const content = version?.content;
  if (content === undefined || content.length > MAX_RECORD_BYTES) return undefined;
  try {
    return JSON.parse(new TextDecoder().decode(content));
  } catch {
    return undefined;
  }
}
