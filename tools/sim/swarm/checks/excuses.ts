// The limits that the guides admit, for several checks. An excuse needs a sentence in a guide, and
// a known bug is no excuse.
import { type History, NEVER, type Span, type Start } from '../history.ts';

const LAST_WRITE_MS = 2000;
/** A member that was ready in this many samples has had four heartbeats, and so log time. */
const HEARING_SAMPLES = 4;
const MAX_CLOCK_OFFSET_MS = 60_000;

/** troubleshooting.md: once no majority has sound data, only `recover` is promised to help. */
export function beyondHealingFromMs({ samples }: History): number {
  const first = samples.find(({ members }) => {
    const copies = members.filter(({ hasLostData, isChanging }) => !(isChanging && hasLostData));
    return 2 * copies.filter(({ hasLostData }) => hasLostData).length >= copies.length;
  });
  return first?.atMs ?? NEVER;
}

/** limits.md: an older copy of the data directories lacks what has happened since. */
export function isRolledBack({ rollbacks }: History, span: Span): boolean {
  return rollbacks.some((rollback) => overlap(rollback, span));
}

/** limits.md: damage to the last second before a crash looks like an unfinished write. */
export function mayBeLost(history: History, call: Span): boolean {
  const isTorn = history.tornWrites.some((atMs) =>
    overlap(call, { startMs: atMs - LAST_WRITE_MS, endMs: atMs }),
  );
  return isTorn || isRolledBack(history, call);
}

/**
 * By how much log time may have jumped up to `untilMs`.
 *
 * limits.md: a member that is elected before it has heard a leader passes its clock's error on.
 * limits.md: a step of a majority's clocks looks like downtime to a member that was down.
 */
export function clockSlackMs(history: History, untilMs: number): number {
  const starts = history.starts.filter(({ atMs }) => atMs <= untilMs);
  const slight = starts
    .filter((start) => leadsBeforeFollowing(history, start))
    .map(({ clockErrorMs }) => clockErrorMs)
    .filter((ms) => Math.abs(ms) <= MAX_CLOCK_OFFSET_MS);
  // A timer can fire right after a start, before any sample shows the new clock.
  const lastStartMs = starts.at(-1)?.atMs ?? 0;
  const endMs = Math.max(
    untilMs,
    history.samples.find(({ atMs }) => atMs > lastStartMs)?.atMs ?? 0,
  );
  const samples = starts.some((start) => start.hasMissedStep) ? history.samplesIn(0, endMs) : [];
  const medians = samples.map(({ members }) => {
    const offsets = members.map(({ offsetMs }) => offsetMs).sort((one, other) => one - other);
    return offsets[Math.floor(offsets.length / 2)] ?? 0;
  });
  return Math.max(0, ...slight, ...medians) - Math.min(0, ...slight, ...medians);
}

function leadsBeforeFollowing(history: History, { atMs, host }: Start): boolean {
  const election = history.elections.find((each) => each.host === host && each.atMs >= atMs);
  if (election === undefined) return false;
  const following = history
    .samplesIn(atMs, election.atMs)
    .filter(({ members }) => members.some(({ id, obstacle }) => id === host && !obstacle));
  return following.length < HEARING_SAMPLES;
}

/** limits.md: a member that restarts takes a small step back of all clocks for a correction. */
export function setBackMs(history: History, untilMs: number): number {
  const lastStartMs = history.starts.findLast(({ atMs }) => atMs <= untilMs)?.atMs ?? 0;
  const offsets = history
    .samplesIn(0, lastStartMs)
    .map(({ members }) => Math.max(...members.map(({ offsetMs }) => offsetMs)));
  const backMs = Math.max(0, ...offsets) - (offsets.at(-1) ?? 0);
  return backMs <= MAX_CLOCK_OFFSET_MS ? backMs : 0;
}

export function overlap(one: Span, other: Span): boolean {
  return one.startMs <= other.endMs && other.startMs <= one.endMs;
}
