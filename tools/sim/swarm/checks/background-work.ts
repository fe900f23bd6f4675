// The promises about timers, expiries, messages, locks and recurring jobs.
import { type History, NEVER, type Sample, type Turn } from '../history.ts';
import { hasFeature } from '../plans/plan.ts';
import { type Finding, seconds } from './check.ts';
import { clockSlackMs, isRolledBack, overlap, setBackMs } from './excuses.ts';

/** Log time may run 1 % fast or slow, and a step runs a little after its entry was stamped. */
const EARLY_MS = 1500;
const LATE_MS = 5000;
const LEASE_MS = 10_000;

export function* timerOnce({ finalState }: History): Iterable<Finding> {
  for (const { delayMs, firedAtMs, id } of finalState?.shop.orders ?? []) {
    if (delayMs === undefined || firedAtMs.length === 1) continue;
    yield [
      firedAtMs.length === 0 ? 'never' : 'twice',
      `the timer of ${id} has fired ${firedAtMs.length} times`,
    ];
  }
}

export function* timersOnTime(history: History): Iterable<Finding> {
  for (const { atMs, delayMs, firedAtMs, id } of history.finalState?.shop.orders ?? []) {
    const [firedMs] = firedAtMs;
    if (delayMs === undefined || firedMs === undefined) continue;
    const slackMs = clockSlackMs(history, firedMs);
    const calledMs = history.calls.find((call) => call.id === id)?.startMs ?? atMs;
    const text = `${id} was due at ${seconds(atMs + delayMs)}, fired at ${seconds(firedMs)}`;
    if (firedMs < calledMs + delayMs - EARLY_MS - slackMs) yield ['early', text];
    if (isRolledBack(history, { startMs: atMs, endMs: firedMs })) continue;
    const dueMs = atMs + delayMs + slackMs + setBackMs(history, firedMs);
    const overdue = history.samplesIn(dueMs, firedMs);
    if (longestStretch(overdue, (sample) => works(sample) && !sample.isPaused) > LATE_MS) {
      yield ['late', text];
    }
  }
}

export function* keysExpireOnTime(history: History): Iterable<Finding> {
  for (const { exists, id, read, set, ttlMs } of history.expiries) {
    const slackMs = clockSlackMs(history, read.endMs);
    const text = `${id} was due at ${seconds(set.endMs + ttlMs)}, read at ${seconds(read.endMs)}`;
    if (!exists && read.endMs < set.startMs + ttlMs - EARLY_MS - slackMs) yield ['early', text];
    // kv.md: a new leader extends every lease by the outage.
    const terms = new Set(history.samplesIn(set.startMs, read.endMs + 500).map(({ term }) => term));
    if (exists && terms.size === 1 && read.startMs > set.endMs + ttlMs + LATE_MS + slackMs) {
      yield ['late', text];
    }
  }
}

export function* doneOnce({ finalState }: History): Iterable<Finding> {
  for (const { doneCount, id, message } of finalState?.shop.orders ?? []) {
    if (message === undefined || doneCount === 1) continue;
    yield [doneCount === 0 ? 'never' : 'twice', `done has run ${doneCount} times for ${id}`];
  }
}

/** timers.md: a handler runs again only if it threw, died, was blocked or was cut off. */
export function* handlerOnce(history: History): Iterable<Finding> {
  for (const [earlier, later] of successiveTurns(history, 'handler')) {
    const { end, endMs, host, startMs } = earlier;
    if (end === 'threw' || end === 'died') continue;
    const span = { startMs: startMs - LEASE_MS, endMs: Math.min(later.startMs, endMs + LEASE_MS) };
    const samples = history.samplesIn(span.startMs, span.endMs);
    const hasRestarted = history.starts.some(
      (start) => start.host === host && start.atMs > startMs && start.atMs <= span.endMs,
    );
    const isHit = samples.some(
      ({ atMs, members, well }) =>
        (atMs >= startMs && !well.includes(host)) ||
        members.some(({ faults, id }) => id === host && faults.length > 0),
    );
    const isCutOff = longestStretch(samples, (sample) => !reaches(sample, host)) > LEASE_MS / 4;
    const isClockSet = history.events.some(
      ({ atMs, kind }) => kind === 'clock-step' && overlap(span, { startMs: atMs, endMs: atMs }),
    );
    if (
      hasRestarted ||
      isHit ||
      isCutOff ||
      isClockSet ||
      clockSlackMs(history, later.startMs) > 0
    ) {
      continue;
    }
    const when = samples.some(({ isPaused }) => isPaused) ? ' in the pause of a release' : '';
    yield [
      `${end === 'aborted' ? 'aborted' : 'result lost'}${when}`,
      describeTurns(earlier, later),
    ];
  }
}

export function* runsAlone(history: History): Iterable<Finding> {
  for (const kind of ['lock', 'job', 'handler'] as const) {
    for (const [earlier, later] of successiveTurns(history, kind)) {
      if ((later.token ?? NEVER) <= (earlier.token ?? 0)) {
        yield ['an old token', describeTurns(earlier, later)];
      }
      if (earlier.endMs <= later.startMs) continue;
      // locks.md: a blocked process sees the abort only when it runs again.
      const moment = { startMs: later.startMs, endMs: later.startMs };
      const isBlocked = history.blocks.some(
        (block) => block.host === earlier.host && overlap(block, moment),
      );
      if (!isBlocked && clockSlackMs(history, later.startMs) === 0) {
        yield [kind, describeTurns(earlier, later)];
      }
    }
  }
}

export function* workResumes(history: History): Iterable<Finding> {
  const { calm, final, plan, turns } = history;
  if (calm === undefined || final === undefined) return;
  const lacks = (kind: Turn['kind']) =>
    !turns.some((turn) => turn.kind === kind && turn.startMs > calm.startMs);
  const since = `since ${seconds(calm.startMs)}`;
  if (hasFeature(plan, 'locks') && lacks('lock')) yield ['lock', `nobody got the lock ${since}`];
  // A job follows the time of day, so it pauses when the clocks are set back.
  if (history.hasEvent('clock-step', 'boot-clock')) return;
  if (hasFeature(plan, 'jobs') && lacks('job')) yield ['job', `the job has not run ${since}`];
}

/** Each turn with the next one at the same lock, job or message, in the same history. */
function* successiveTurns(history: History, kind: Turn['kind']): Iterable<readonly [Turn, Turn]> {
  const latest = new Map<string, Turn>();
  for (const turn of history.turns.filter((each) => each.kind === kind)) {
    const earlier = latest.get(turn.id);
    latest.set(turn.id, turn);
    if (earlier && !isRolledBack(history, { startMs: earlier.startMs, endMs: turn.startMs })) {
      yield [earlier, turn];
    }
  }
}

function describeTurns({ endMs, host, id, startMs }: Turn, later: Turn): string {
  const first = `${id} ran on ${host} from ${seconds(startMs)} to ${seconds(endMs)}`;
  return `${first}, and on ${later.host} from ${seconds(later.startMs)}`;
}

/** The leader and a majority are well and ready. */
function works({ leader, members, well }: Sample): boolean {
  const working = members.filter(({ id, obstacle }) => well.includes(id) && obstacle === undefined);
  return working.some(({ id }) => id === leader) && 2 * working.length > members.length;
}

/** A member calls through its own node, and a worker through any member. */
function reaches(sample: Sample, host: string): boolean {
  const own = sample.members.filter(({ id }) => id === host);
  const ways = own.length > 0 ? own : sample.members;
  return (
    works(sample) &&
    sample.well.includes(host) &&
    ways.every(({ id, obstacle }) => sample.well.includes(id) && obstacle === undefined)
  );
}

export function longestStretch(
  samples: readonly Sample[],
  test: (sample: Sample) => boolean,
): number {
  let [longestMs, sinceMs] = [0, NEVER];
  for (const sample of samples) {
    sinceMs = test(sample) ? Math.min(sinceMs, sample.atMs) : NEVER;
    longestMs = Math.max(longestMs, sample.atMs - sinceMs);
  }
  return longestMs;
}
