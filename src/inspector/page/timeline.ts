// The last minutes as runs and lines, for the ribbons and the charts.
import type { Happened, Moment } from '../messages.ts';

export type Point = readonly [atMs: number, value: number];

/** After a longer time without a moment there is a gap: nobody has measured it. */
export const GAP_MS = 3000;

export interface Piece {
  readonly fromMs: number;
  readonly untilMs: number;
  readonly role: Moment['role'];
  readonly term: number;
}

/** Runs in which a member had the same role in the same term. */
export function piecesOf(moments: readonly Moment[]): readonly Piece[] {
  const pieces: Piece[] = [];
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
 * Committed entries a second. It follows the highest commit index of all members, because the
 * counter of one leader ends with each election.
 */
export function commitRate(histories: readonly (readonly Moment[])[]): readonly Point[] {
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
 * How far the last member is behind the first one. A member that is down stays where it was. The
 * leader also tells of members that the page does not listen to. A lone follower can tell nothing.
 */
export function furthestBehind(histories: readonly (readonly Moment[])[]): readonly Point[] {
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

/** A number of whichever member led at each moment. */
export function ofLeaders(
  histories: readonly (readonly Moment[])[],
  read: (moment: Moment) => number | undefined,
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

/** When another member began to lead. */
export function elections(happened: readonly Happened[]): readonly number[] {
  return happened.flatMap((event) => {
    return event.what === 'role' && event.role === 'leader' ? [event.atMs] : [];
  });
}
