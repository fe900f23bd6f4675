// The checker for availability. A gray failure never heals, and within the limits below the healthy
// majority must confirm writes, grant locks, run jobs and deliver messages all the same. A sick
// member that cannot serve must fail `/ready`, and must log why. All times are simulated.
import type { GrayPlan } from './plan.ts';
import type { Observation } from './workload.ts';

/** In ms, for the default timeouts. */
export const LIMITS_MS = {
  /** Two of the longest election timeouts. */
  write: 4000,
  /** A stuck member stops renewing after 5 s, and its lease then lasts for up to 10 s more. */
  turn: 20_000,
  job: 20_000,
  message: 20_000,
  /** Until a sick member fails `/ready`, and until a slow disk no longer delays the others. */
  notice: 12_000,
  /** One write on a healthy process from then on, on average. */
  usualWrite: 150,
  close: 45_000,
} as const;

export interface GrayHistory {
  readonly plan: GrayPlan;
  /** When the failure began, and when the workload stopped. */
  readonly fromMs: number;
  readonly untilMs: number;
  readonly sick: readonly string[];
  /** The processes that are not sick, and have not been crashed. */
  readonly healthy: readonly string[];
  readonly crashed: readonly string[];
  readonly stoppedByThemselves: readonly string[];
  readonly observations: readonly Observation[];
  /** When each member has failed `/ready`, and when it has logged a warning or an error. */
  readonly unready: ReadonlyMap<string, readonly number[]>;
  readonly warned: ReadonlyMap<string, readonly number[]>;
  readonly leaderChanges: number;
  readonly hasLostKey: boolean;
  /** The members whose `close` has not ended within its limit. */
  readonly unclosed: readonly string[];
}

/** Returns each violation as a sentence. */
export function violationsIn(history: GrayHistory): string[] {
  const { crashed, hasLostKey, leaderChanges, plan, sick, stoppedByThemselves, unclosed } = history;
  const found = [
    ...(plan.victims === 'all' && plan.failure !== 'clock-step' ? [] : outagesIn(history)),
    ...lostLocksIn(history),
    ...sick.filter((id) => !crashed.includes(id)).flatMap((id) => silenceOf(id, history)),
    ...stoppedByThemselves.map((id) => `${id} has stopped`),
    ...unclosed.map((id) => `close() of ${id} has not ended after ${LIMITS_MS.close} ms`),
  ];
  if (hasLostKey) found.push('a key has expired before its time');
  // Each sick member may lead once more before it knows that it is sick.
  const mostChanges = sick.length + 2 * crashed.length;
  if (leaderChanges > mostChanges) found.push(`the leader has changed ${leaderChanges} times`);
  return found;
}

function outagesIn(history: GrayHistory): string[] {
  const { crashed, fromMs, healthy, observations, plan, untilMs } = history;
  const found: string[] = [];
  const worked = (what: Observation['what'], processes?: readonly string[]) =>
    observations.filter(
      (each) => each.what === what && each.hasWorked && (processes?.includes(each.process) ?? true),
    );
  const checkGaps = (done: readonly Observation[], limitMs: number, what: string) => {
    const gapMs = longestGap(done, fromMs, untilMs);
    if (gapMs > limitMs) found.push(`${what} for ${Math.round(gapMs)} ms; the limit is ${limitMs}`);
  };
  // After a crash, a member with a low disk may have the only complete log, and lead for a moment.
  const writeMs = LIMITS_MS.write * (1 + crashed.length);
  for (const id of healthy) {
    const writes = worked('write', [id]);
    checkGaps(writes, writeMs, `no write of ${id} was confirmed`);
    checkGaps(worked('turn', [id]), LIMITS_MS.turn, `${id} was not granted the lock`);
    const late = writes.filter(({ startMs }) => startMs > fromMs + LIMITS_MS.notice);
    const meanMs = late.reduce((sum, each) => sum + each.endMs - each.startMs, 0) / late.length;
    if (meanMs > LIMITS_MS.usualWrite)
      found.push(`a write of ${id} takes ${Math.round(meanMs)} ms`);
  }
  // A job follows the time of day, so it pauses when all clocks are set back.
  const isSetBack = plan.victims === 'all' && plan.amountMs < 0;
  const runs = worked('job').filter(({ earlyMs = 0 }) => earlyMs <= 0 || plan.victims === 'all');
  if (!isSetBack) checkGaps(runs, LIMITS_MS.job, 'the job did not run at its time');
  const delivered = new Map(
    worked('delivered')
      .toReversed()
      .map((each) => [each.message, each]),
  );
  const overdue = worked('sent').find(({ endMs, message }) => {
    return (delivered.get(message)?.endMs ?? untilMs) - endMs > LIMITS_MS.message;
  });
  if (overdue !== undefined) found.push(`the message ${overdue.message} was not delivered in time`);
  return found;
}

function longestGap(done: readonly Observation[], fromMs: number, untilMs: number): number {
  const times = done.map(({ endMs }) => endMs).filter((atMs) => atMs > fromMs && atMs < untilMs);
  return Math.max(...[...times, untilMs].map((atMs, at) => atMs - (times[at - 1] ?? fromMs)));
}

/** Low disk space ends no lock, not even on the sick members. */
function lostLocksIn({ crashed, observations, plan, sick }: GrayHistory): string[] {
  const isExcused = (id: string) => plan.failure !== 'low-disk' && sick.includes(id);
  // A holder cannot tell a clock that is set ahead from a host that has slept.
  if (plan.failure === 'clock-step' && plan.victims === 'all') return [];
  return observations
    .filter(({ process, what }) => what === 'lock-lost' && !crashed.includes(process))
    .filter(({ process }) => !isExcused(process))
    .map(({ process }) => `${process} has lost its lock`);
}

function silenceOf(id: string, history: GrayHistory): string[] {
  const { fromMs, observations, plan, unready, warned } = history;
  const failed = observations.filter(({ hasWorked, process, startMs, what }) => {
    return what === 'read' && process === id && !hasWorked && startMs > fromMs + LIMITS_MS.notice;
  });
  const hasWarned = (warned.get(id) ?? []).some((atMs) => atMs >= fromMs);
  const found: string[] = [];
  const hidden = failed.find(({ endMs, startMs }) => {
    return !(unready.get(id) ?? []).some((atMs) => atMs >= startMs && atMs <= endMs);
  });
  if (hidden !== undefined) found.push(`${id} passes /ready while its reads fail`);
  const mustWarn = failed.length > 0 || plan.failure === 'low-disk';
  if (mustWarn && !hasWarned) found.push(`${id} is sick, and has logged nothing`);
  return found;
}
