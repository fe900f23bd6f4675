// The planned times of a job. They depend on nothing but the schedule, so all processes agree on
// them.
import { Cron } from 'croner';
import { invalidOption } from '../../host/index.ts';

/** Times are in ms since 1970. */
export interface JobSchedule {
  /** Schedules with the same text have the same planned times. */
  readonly text: string;
  /** The last planned time up to and including `nowMs`; -Infinity if there is none. */
  latest(nowMs: number): number;
  /** The first planned time after `nowMs`; Infinity if there is none. */
  next(nowMs: number): number;
}

/** Each run takes several entries of the log, so shorter periods cannot be kept. */
const MIN_PERIOD_MS = 100;
const ACCEPTED = `a cron expression such as '0 2 * * *', or whole ms from ${MIN_PERIOD_MS}`;

/** Throws ERR_INVALID_OPTION. */
export function parseSchedule(
  given: string | number,
  timeZone: string | undefined,
  nowMs: number,
): JobSchedule {
  if (typeof given === 'string') return cronSchedule(given, timeZone ?? 'UTC', nowMs);
  if (!Number.isSafeInteger(given) || given < MIN_PERIOD_MS) throw refused(given);
  if (timeZone !== undefined) {
    throw invalidOption('every: timeZone', timeZone, 'none, because a period has no time zone');
  }
  const latest = (ms: number) => Math.floor(ms / given) * given;
  return { text: String(given), latest, next: (ms) => latest(ms) + given };
}

function cronSchedule(pattern: string, timezone: string, nowMs: number): JobSchedule {
  try {
    new Intl.DateTimeFormat('en', { timeZone: timezone });
  } catch {
    throw invalidOption('every: timeZone', timezone, "an IANA name such as 'Europe/Berlin'");
  }
  let cron: Cron;
  try {
    // Without a function, a Cron only calculates, and starts no timer.
    cron = new Cron(pattern, { timezone });
  } catch (error) {
    throw refused(pattern, (error as Error).message);
  }
  const next = (ms: number) => cron.nextRun(new Date(ms))?.getTime() ?? Number.POSITIVE_INFINITY;
  if (cron.getOnce() !== null) throw refused(pattern, 'for a single run, use locks.once');
  if (!Number.isFinite(next(nowMs))) throw refused(pattern, 'this one has no run in the future');
  return {
    text: `${pattern} ${timezone}`,
    next,
    latest: (ms) =>
      cron.previousRuns(1, new Date(ms + 1))[0]?.getTime() ?? Number.NEGATIVE_INFINITY,
  };
}

function refused(schedule: unknown, why?: string): Error {
  return invalidOption('every: schedule', schedule, why ? `${ACCEPTED} (${why})` : ACCEPTED);
}
