// The planned times of a job. They depend only on the schedule and on the rules of its time zone,
// which come with Node.js, and so may differ between processes.
import { Cron } from 'croner';
import { invalidOption } from '../../host/index.ts';
import { messageOf } from '../../lib/error-helpers.ts';

/** Times are in ms since 1970. */
export interface JobSchedule {
  /** Schedules with the same text have the same planned times. */
  readonly text: string;
  /** The last planned time up to and including `nowMs`; -Infinity if there is none. */
  latest(nowMs: number): number;
  /** The first planned time after `nowMs`; Infinity if there is none. */
  next(nowMs: number): number;
  /** For a schedule that names hours: how far its time zone is ahead of UTC at that time. */
  readonly offsetMs?: ((atMs: number) => number) | undefined;
  /** Says what is probably not meant in the expression. */
  readonly warning?: string | undefined;
}

/** Each run takes several entries of the log, so shorter periods cannot be kept. */
const MIN_PERIOD_MS = 100;
const ACCEPTED = `a cron expression such as '0 2 * * *', or whole ms from ${MIN_PERIOD_MS}`;
const SIX_FIELDS =
  'six fields begin with the second, so this ? is not in a day field; for an expression from ' +
  'AWS, remove the year, and write weekdays by name';
const QUESTION_MARK = 'the schedule of a job has ? outside its day fields, where it means *';
/** `Intl` also accepts other names of three letters, and takes BST for Bangladesh. */
const ABBREVIATION = /^(?!UTC|UCT|GMT|[CEMW]ET|[EHM]ST|PRC|RO[CK])[a-z]{3}$/i;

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
  const notIana = () =>
    invalidOption('every: timeZone', timezone, "an IANA name such as 'Europe/Berlin'");
  if (ABBREVIATION.test(timezone)) throw notIana();
  let zone: Intl.DateTimeFormat;
  try {
    zone = new Intl.DateTimeFormat('en', { timeZone: timezone, timeZoneName: 'longOffset' });
  } catch {
    throw notIana();
  }
  let cron: Cron;
  try {
    // Without a function, a Cron only calculates, and starts no timer.
    // By croner's default, a list of hours is skipped or doubled when the clocks change.
    cron = new Cron(pattern, { timezone, fixedTimeRule: 'no-wildcard' });
  } catch (error) {
    throw refused(pattern, messageOf(error));
  }
  const next = (ms: number) => cron.nextRun(new Date(ms))?.getTime() ?? Number.POSITIVE_INFINITY;
  if (cron.getOnce() !== null) throw refused(pattern, 'for a single run, use locks.once');
  if (!Number.isFinite(next(nowMs))) throw refused(pattern, 'this one has no run in the future');
  const fields = pattern.trim().split(/\s+/);
  const [second, minute, hour, , month] = fields.length === 5 ? ['0', ...fields] : fields;
  // These are the places of the two days in an expression from AWS, which ends with the year.
  if (fields.length === 6 && (hour === '?' || month === '?')) throw refused(pattern, SIX_FIELDS);
  const isHourly = hour === '*' || pattern.trim().toLowerCase() === '@hourly';
  return {
    text: `${pattern} ${timezone}`,
    offsetMs: isHourly || timezone === 'UTC' ? undefined : (atMs) => offsetOf(zone, atMs),
    warning: [second, minute, hour, month].includes('?') ? QUESTION_MARK : undefined,
    next,
    latest: (ms) =>
      cron.previousRuns(1, new Date(ms + 1))[0]?.getTime() ?? Number.NEGATIVE_INFINITY,
  };
}

function offsetOf(zone: Intl.DateTimeFormat, atMs: number): number {
  const [, sign, hours = 0, minutes = 0] =
    /GMT([-+\u2212])(\d+):(\d+)/.exec(zone.format(atMs)) ?? [];
  return (sign === '+' ? 1 : -1) * (Number(hours) * 60 + Number(minutes)) * 60_000 || 0;
}

function refused(schedule: unknown, why?: string): Error {
  return invalidOption('every: schedule', schedule, why ? `${ACCEPTED} (${why})` : ACCEPTED);
}
