// The promises that a cluster goes on during faults, and recovers from them without an operator.
import { type History, type MemberSample, NEVER, type Sample, type Stop } from '../history.ts';
import { type Fault, LOW_SPACE } from '../plans/plan.ts';
import { describeSample, type Finding, gistOf, seconds } from './check.ts';
import { beyondHealingFromMs } from './excuses.ts';

const WRITE_MS = 30_000;
/** Enough for an election with the slowest syncs, even after two split votes. */
const ELECTION_MS = 55_000;
const CATCH_UP_MS = 45_000;
/** A write that began this long after a fault shows that the cluster has survived the fault. */
const SURVIVED_MS = 6000;
/** Handlers have 60 s to end. A run with sick members has no slow handlers. */
const CLOSE_MS = { calm: 90_000, sick: 45_000 };
const STEPS_MS = 2000;

export function* majorityWrites(history: History): Iterable<Finding> {
  for (const { last, samples } of outages(history)) {
    if (hasWorkingMajority(last, samples)) return yield ['outage', describeSample(last)];
  }
}

/** Slow disks delay an election, but do not prevent it. */
export function* slowDisksElect(history: History): Iterable<Finding> {
  const isOnlySlow = ({ faults }: MemberSample) => faults.join() === 'very-slow-disk';
  const lacksLeader = ({ leader, members }: Sample) => {
    const slow = members.filter(isOnlySlow);
    return 2 * slow.length > members.length && !slow.some(({ id }) => id === leader);
  };
  for (const { last, samples } of windows(history, ELECTION_MS)) {
    if (samples.every(lacksLeader)) return yield ['no leader', describeSample(last)];
  }
}

/** Only a new fault may stop a cluster that has survived its faults, and no action may. */
export function* noOwnOutage(history: History): Iterable<Finding> {
  const mayWorsen = (fault: Fault) => fault === 'lossy-network' || LOW_SPACE.includes(fault);
  for (const { last, samples } of outages(history)) {
    const blocks = history.blocks.filter(({ cause }) => cause === 'migration');
    const times = [...history.disturbances, ...blocks.map(({ startMs }) => startMs)];
    const disturbedMs = Math.max(0, ...times.filter((atMs) => atMs <= last.atMs));
    const hasSurvived = history
      .confirmed('write')
      .some(({ endMs, startMs }) => startMs > disturbedMs + SURVIVED_MS && endMs < last.atMs);
    if (!hasSurvived || hasWorkingMajority(last, samples)) continue;
    if (!last.members.some(({ faults }) => faults.some(mayWorsen))) {
      return yield ['outage', describeSample(last)];
    }
  }
}

export function* catchesUp(history: History): Iterable<Finding> {
  for (const { last, samples } of windows(history, CATCH_UP_MS)) {
    for (const { id, obstacle } of last.members) {
      if (obstacle === undefined) continue;
      const isStuck = isWellAnd(samples, id, (member) => member.obstacle !== undefined);
      if (isStuck && hasWorkingMajority(last, samples)) {
        return yield [gistOf(obstacle), describeSample(last)];
      }
    }
  }
}

export function* recovers(history: History): Iterable<Finding> {
  const { calm } = history;
  if (calm === undefined || beyondHealingFromMs(history) !== NEVER) return;
  const { last, voters } = calm;
  const obstacle = last.members.find((member) => member.obstacle !== undefined)?.obstacle;
  if (obstacle !== undefined) yield [gistOf(obstacle), describeSample(last)];
  else if (voters.toSorted().join() !== last.members.map(({ id }) => id).join()) {
    yield ['wrong voters', `the voters are ${voters} ${describeSample(last)}`];
  }
}

export function* keepsRunning({ plan, stops }: History): Iterable<Finding> {
  for (const stop of stops) {
    if (plan.ending === 'calm' && isDocumented(stop)) continue;
    const { atMs, code, host, message } = stop;
    yield [`${code} ${gistOf(message)}`, `${host} stops at ${seconds(atMs)}: ${message}`];
  }
}

/** troubleshooting.md lets a full disk stop a member, and limits.md a damaged entry. */
function isDocumented({ code, faults, isDamaged }: Stop): boolean {
  if (code === 'ERR_DISK_FULL') return faults.some((fault) => LOW_SPACE.includes(fault));
  return code === 'ERR_STORE_CORRUPT' && isDamaged;
}

/** Commands are refused before they have filled the disks of a majority. */
export function* lowDisksRefuse({ samples, stops }: History): Iterable<Finding> {
  const filled = stops.filter(
    ({ code, faults }) => code === 'ERR_DISK_FULL' && !faults.includes('full-disk'),
  );
  for (const { atMs } of filled) {
    const members = samples.findLast((sample) => sample.atMs <= atMs)?.members ?? [];
    const stopped = members.filter(
      ({ faults, id }) =>
        faults.includes('filling-disk') &&
        filled.some((stop) => stop.host === id && stop.atMs <= atMs),
    );
    if (2 * stopped.length <= members.length) continue;
    yield [
      'a majority is full',
      `commands have stopped ${stopped.map(({ id }) => id)} at ${seconds(atMs)}`,
    ];
  }
}

export function* closeEnds({ blocks, closes, plan }: History): Iterable<Finding> {
  for (const { atMs, host, tookMs } of closes) {
    const blockedMs = blocks
      .filter(
        (block) => block.host === host && block.startMs >= atMs && block.startMs < atMs + tookMs,
      )
      .reduce((sum, { endMs, startMs }) => sum + endMs - startMs, 0);
    if (tookMs - blockedMs > CLOSE_MS[plan.ending]) {
      yield ['too late', `${host} closes for ${seconds(tookMs)} from ${seconds(atMs)} on`];
    }
  }
}

export function* stepsYield({ blocks }: History): Iterable<Finding> {
  for (const { cause, endMs, host, startMs } of blocks) {
    if (cause !== 'steps' || endMs - startMs <= STEPS_MS) continue;
    yield ['blocked', `short steps block ${host} from ${seconds(startMs)} to ${seconds(endMs)}`];
  }
}

interface Window {
  readonly samples: readonly Sample[];
  readonly last: Sample;
}

/** Each stretch of this length, for as long as a majority has sound data. */
function* windows(history: History, ms: number): Iterable<Window> {
  const { samples } = history;
  const untilMs = beyondHealingFromMs(history);
  let first = 0;
  for (const [at, last] of samples.entries()) {
    if (last.atMs >= untilMs) return;
    while ((samples[first] as Sample).atMs < last.atMs - ms) first++;
    if (first > 0) yield { last, samples: samples.slice(first, at + 1) };
  }
}

/** The stretches in which the application has tried to write, and no write was confirmed. */
function* outages(history: History): Iterable<Window> {
  const writes = history.confirmed('write');
  for (const window of windows(history, WRITE_MS)) {
    const { atMs } = window.last;
    const hasWrite = writes.some(({ endMs }) => endMs > atMs - WRITE_MS && endMs <= atMs);
    if (!hasWrite && !window.samples.some(({ isIdle }) => isIdle)) yield window;
  }
}

function hasWorkingMajority({ members }: Sample, samples: readonly Sample[]): boolean {
  const working = members.filter(({ id }) => isWellAnd(samples, id, (each) => !each.hasLostData));
  return 2 * working.length > members.length;
}

function isWellAnd(
  samples: readonly Sample[],
  id: string,
  test: (member: MemberSample) => boolean,
): boolean {
  return samples.every(
    ({ members, well }) =>
      well.includes(id) && members.some((each) => each.id === id && test(each)),
  );
}
