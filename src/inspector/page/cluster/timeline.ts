// Converts the recent history into segments for the ribbons, and lines for the charts.
import type { Happened, HistoryPoint } from '../../messages.ts';

export type Point = readonly [atMs: number, value: number];

/** A longer time without a data point is drawn as a gap. */
export const GAP_MS = 3000;

export interface RoleSegment {
  readonly fromMs: number;
  readonly untilMs: number;
  readonly role: HistoryPoint['role'];
  readonly term: number;
}

/** Returns the segments in which a member had the same role in the same term. */
export function piecesOf(moments: readonly HistoryPoint[]): readonly RoleSegment[] {
  const pieces: RoleSegment[] = [];
  for (const { atMs, role, term } of moments) {
    const before = pieces.at(-1);
    const isNext = before !== undefined && atMs - before.untilMs < GAP_MS;
    if (isNext && before.role === role && before.term === term) {
      pieces[pieces.length - 1] = { ...before, untilMs: atMs };
    } else {
      pieces.push({ fromMs: isNext ? before.untilMs : atMs, untilMs: atMs, role, term });
    }
  }
  return pieces;
}

/** Points closer than this are one point: members are not sampled at the same moment. */
const STEP_MS = 800;
/** The time over which the rate is measured. */
const RATE_MS = 3000;

/**
 * Returns the committed entries per second. It follows the highest commit index of all members,
 * because a leader's own counter ends with each election.
 */
export function commitRate(histories: readonly (readonly HistoryPoint[])[]): readonly Point[] {
  const commits: [number, number][] = [];
  let most = 0;
  for (const { atMs, commit } of histories.flat().sort((a, b) => a.atMs - b.atMs)) {
    most = Math.max(most, commit);
    const last = commits.at(-1);
    if (last !== undefined && atMs - last[0] < STEP_MS) last[1] = most;
    else commits.push([atMs, most]);
  }
  let from = 0;
  return commits.flatMap(([atMs, commit], at): Point[] => {
    while (from < at - 1 && (commits[from + 1]?.[0] ?? atMs) <= atMs - RATE_MS) from++;
    const [beforeMs, before] = commits[from] ?? [atMs, commit];
    const passedMs = atMs - beforeMs;
    if (passedMs < RATE_MS / 2 || passedMs > 3 * RATE_MS) return [];
    return [[atMs, ((commit - before) / passedMs) * 1000]];
  });
}

/**
 * Returns how far the last member lags behind the first. A member that is down keeps its position.
 * The leader also reports on members that the page is not connected to. A lone follower gives no
 * data.
 */
export function furthestBehind(histories: readonly (readonly HistoryPoint[])[]): readonly Point[] {
  const all = histories.flatMap((moments, of) => moments.map((moment) => ({ ...moment, of })));
  const ends = new Map<number, number>();
  const points: [number, number][] = [];
  let told: Point | undefined;
  for (const { atMs, behind, last, of, role } of all.sort((a, b) => a.atMs - b.atMs)) {
    ends.set(of, last);
    if (role === 'leader') told = [atMs, behind ?? 0];
    const byLeader = told !== undefined && atMs - told[0] < GAP_MS ? told[1] : undefined;
    if (byLeader === undefined && ends.size < 2) continue;
    const value = Math.max(byLeader ?? 0, Math.max(...ends.values()) - Math.min(...ends.values()));
    const point = points.at(-1);
    if (point !== undefined && atMs - point[0] < STEP_MS) point[1] = value;
    else points.push([atMs, value]);
  }
  return points;
}

/** Returns a value from whichever member was the leader at each time. */
export function ofLeaders(
  histories: readonly (readonly HistoryPoint[])[],
  read: (moment: HistoryPoint) => number | undefined,
): readonly Point[] {
  return histories
    .flat()
    .filter(({ role }) => role === 'leader')
    .flatMap((moment): Point[] => {
      const value = read(moment);
      return value === undefined ? [] : [[moment.atMs, value]];
    })
    .sort(([a], [b]) => a - b);
}

/** Returns the times of the leader changes. */
export function elections(happened: readonly Happened[]): readonly number[] {
  return happened.flatMap((event) => {
    return event.what === 'role' && event.role === 'leader' ? [event.atMs] : [];
  });
}
