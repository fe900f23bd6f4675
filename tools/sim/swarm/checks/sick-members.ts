// The tighter promises of troubleshooting.md, for a run with one gray failure that never ends. The
// healthy majority confirms writes, grants locks, runs jobs and delivers messages all the same. A
// sick member that cannot serve fails `/ready`, and logs why.
import type { History, Span, Turn } from '../history.ts';
import { hasFeature, type PlannedEvent } from '../plans/plan.ts';
import { type Finding, longestGap, seconds } from './check.ts';

/** In ms, for the default timeouts. */
const LIMITS_MS = {
  /** Two of the longest election timeouts. */
  write: 4000,
  /** A stuck member stops renewing after 5 s, and its lease then lasts for up to 10 s more. */
  turn: 20_000,
  /** Until a sick member fails `/ready`, and until a slow disk no longer delays the others. */
  notice: 12_000,
  /** One write on a healthy process from then on, on average. */
  usualWrite: 150,
} as const;

interface Sickness extends Span {
  readonly failure: PlannedEvent;
  readonly areAllClocksSet: boolean;
  readonly sick: readonly string[];
  readonly crashed: readonly string[];
  readonly healthy: readonly string[];
}

export function* healthyGoOn(history: History): Iterable<Finding> {
  const sickness = sicknessIn(history);
  if (sickness === undefined) return;
  const { areAllClocksSet, crashed, endMs, failure, healthy, startMs } = sickness;
  if (failure.target === 'all' && !areAllClocksSet) return;
  const starts = (kind: Turn['kind'], test: (turn: Turn) => boolean) =>
    history.turns.filter((turn) => turn.kind === kind && test(turn)).map((turn) => turn.startMs);
  function* gaps(kind: string, who: string, times: number[], limitMs: number): Iterable<Finding> {
    const gapMs = longestGap(times, startMs, endMs);
    if (gapMs > limitMs) yield [kind, `${who} has had ${kind} for ${seconds(gapMs)}`];
  }
  for (const id of healthy) {
    const writes = history.confirmed('write').filter(({ host }) => host === id);
    // After a crash, a member with a low disk may have the only complete log, and lead briefly.
    yield* gaps(
      'no write',
      id,
      writes.map((call) => call.endMs),
      LIMITS_MS.write * (1 + crashed.length),
    );
    const late = writes.filter(
      (call) => call.startMs > startMs + LIMITS_MS.notice && call.endMs < endMs,
    );
    const meanMs = late.reduce((sum, call) => sum + call.endMs - call.startMs, 0) / late.length;
    if (meanMs > LIMITS_MS.usualWrite) {
      yield ['slow writes', `a write of ${id} takes ${seconds(meanMs)}`];
    }
    if (!hasFeature(history.plan, 'locks')) continue;
    yield* gaps(
      'no lock',
      id,
      starts('lock', ({ host }) => host === id),
      LIMITS_MS.turn,
    );
  }
  // A job follows the time of day, so it pauses when all clocks are set back.
  if (hasFeature(history.plan, 'jobs') && !(areAllClocksSet && Number(failure.variant) < 0)) {
    const runs = starts('job', ({ earlyMs = 0 }) => earlyMs <= 0 || areAllClocksSet);
    yield* gaps('no job', 'the cluster', runs, LIMITS_MS.turn);
  }
  for (const order of hasFeature(history.plan, 'outbox') ? history.confirmed('order') : []) {
    const [deliveredMs = endMs] = starts('handler', ({ id }) => id === order.id);
    const waitedMs = Math.min(deliveredMs, endMs) - order.endMs;
    if (waitedMs > LIMITS_MS.turn) {
      yield ['no delivery', `${order.id} waits for ${seconds(waitedMs)}`];
    }
  }
}

export function* locksAreKept(history: History): Iterable<Finding> {
  const sickness = sicknessIn(history);
  // A holder cannot tell a clock that is set ahead from a host that has slept.
  if (sickness === undefined || sickness.areAllClocksSet) return;
  for (const { end, endMs, host, kind } of history.turns) {
    if (kind !== 'own-lock' || end !== 'aborted' || endMs >= sickness.endMs) continue;
    // Low disk space ends no lock, not even on the sick members.
    if (sickness.sick.includes(host) && sickness.failure.kind !== 'low-disk') continue;
    yield ['lost', `${host} has lost its lock at ${seconds(endMs)}`];
  }
}

export function* sickStepAside(history: History): Iterable<Finding> {
  const sickness = sicknessIn(history);
  if (sickness === undefined) return;
  const { crashed, endMs, failure, sick, startMs } = sickness;
  for (const id of sick.filter((each) => !crashed.includes(each))) {
    const failedReads = history.calls
      .filter(
        ({ host, kind, outcome }) => kind === 'read' && host === id && outcome !== 'confirmed',
      )
      .filter((call) => call.startMs > startMs + LIMITS_MS.notice && call.endMs < endMs);
    const isHidden = (read: Span) =>
      history
        .samplesIn(read.startMs - 500, read.endMs)
        .every(({ members }) =>
          members.some((each) => each.id === id && each.obstacle === undefined),
        );
    if (failedReads.some(isHidden)) yield ['ready', `${id} passes /ready while its reads fail`];
    const hasWarned = history.warnings.some(
      ({ atMs, host, message }) =>
        host === id &&
        atMs >= startMs &&
        atMs < endMs &&
        /disk|stall|stuck|clock|damage/.test(message),
    );
    if (!hasWarned && (failedReads.length > 0 || failure.kind === 'low-disk')) {
      yield ['silent', `${id} has not logged why it is sick`];
    }
  }
  // Each sick member may lead once more before it knows that it is sick. Among members that all
  // know, leadership stays where it is.
  const changesSince = (fromMs: number) =>
    history.elections.filter(
      ({ atMs, host }, at, all) => atMs >= fromMs && atMs < endMs && host !== all[at - 1]?.host,
    ).length;
  const changes = changesSince(startMs);
  const late = failure.target === 'all' ? changesSince(startMs + LIMITS_MS.notice) : 0;
  if (Math.max(changes - sick.length, late) > 2 * crashed.length) {
    yield ['flapping', `the leader has changed ${changes} times`];
  }
}

function sicknessIn({ events, plan, samples, sickUntilMs }: History): Sickness | undefined {
  const failure = plan.events.find(({ kind }) => kind !== 'crash');
  const [first] = samples;
  if (sickUntilMs === undefined || failure === undefined || first === undefined) return undefined;
  const hitBy = (kind: string) =>
    first.members
      .map(({ id }) => id)
      .filter((id) => events.some((event) => event.kind === kind && event.host === id));
  const [sick, crashed] = [hitBy(failure.kind), hitBy('crash')];
  const areAllClocksSet = failure.kind === 'clock-step' && failure.target === 'all';
  const healthy = first.well.filter(
    (id) => !crashed.includes(id) && (areAllClocksSet || !sick.includes(id)),
  );
  const startMs = first.atMs + failure.atMs;
  return { failure, areAllClocksSet, sick, crashed, healthy, startMs, endMs: sickUntilMs };
}
