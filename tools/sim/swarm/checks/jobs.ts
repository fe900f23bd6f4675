// The promises about the writes and the attempts of jobs.
import type { History, JobAttempt, Sample } from '../history.ts';
import { longestStretch } from './background-work.ts';
import { type Finding, seconds } from './check.ts';
import { beyondHealingFromMs, mayBeLost } from './excuses.ts';

const MAX_ATTEMPTS = 5;
/** A dead leader's lock lasts for 20 s, and the pause after a failed attempt for up to 8 s. */
const RETRY_MS = 30_000;

/** locks.md: the writes of a job happen exactly once, together with its record. */
export function* jobWritesOnce(history: History): Iterable<Finding> {
  const { doneJobs, jobAttempts, jobWrites } = history;
  if (jobWrites === undefined) return;
  for (const [id, count] of jobWrites) {
    if (count > 1) yield ['twice', `the writes of ${id} were written ${count} times`];
  }
  for (const { endMs, id, startMs } of doneJobs) {
    if (endMs > history.jobWritesReadMs) continue;
    const firstMs = jobAttempts.find((each) => each.id === id)?.startMs ?? startMs;
    if (jobWrites.has(id) || isExcused(history, firstMs, endMs)) continue;
    yield ['lost', `${id} was done at ${seconds(endMs)}, but its writes are missing`];
  }
}

/** locks.md: all processes together make five attempts, unless they close. */
export function* attemptsAreCounted(history: History): Iterable<Finding> {
  for (const attempts of runsOf(history)) {
    const counted = attempts.filter(({ isInterrupted }) => !isInterrupted);
    const [first, extra] = [counted[0], counted[MAX_ATTEMPTS]];
    if (!first || !extra || isExcused(history, first.startMs, extra.startMs)) continue;
    yield ['too many', `${first.id} was started ${counted.length} times`];
  }
}

/** A run that has begun is retried, even without `catchUp`. */
export function* begunRunIsRetried(history: History): Iterable<Finding> {
  // A job follows the time of day.
  if (history.jobWrites === undefined || history.hasEvent('clock-step', 'boot-clock')) return;
  for (const attempts of runsOf(history)) {
    const { endMs, id, nextMs = 0, startMs } = attempts.at(-1) as JobAttempt;
    // An attempt may count although its work has not started, or its process has closed since.
    const counted = attempts.filter(({ end, isInterrupted }) => !isInterrupted || end === 'threw');
    if (history.jobWrites.has(id) || counted.length >= MAX_ATTEMPTS - 1) continue;
    if (isExcused(history, startMs, nextMs)) continue;
    if (longestStretch(history.samplesIn(endMs, nextMs), isWhole) > RETRY_MS) {
      yield ['dropped', `${id} was not retried after ${seconds(endMs)}`];
    }
  }
}

/** The attempts at each run of the recurring job. */
function runsOf({ jobAttempts }: History): readonly (readonly JobAttempt[])[] {
  const ids = new Set(jobAttempts.flatMap(({ id, nextMs }) => (nextMs === undefined ? [] : id)));
  return [...ids].map((id) => jobAttempts.filter((each) => each.id === id));
}

function isExcused(history: History, startMs: number, endMs: number): boolean {
  return mayBeLost(history, { startMs, endMs }) || beyondHealingFromMs(history) <= endMs;
}

function isWhole({ leader, members, well }: Sample): boolean {
  return (
    leader !== undefined && members.every(({ id, obstacle }) => well.includes(id) && !obstacle)
  );
}
