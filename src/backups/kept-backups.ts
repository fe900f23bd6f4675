// Chooses the backups that stay. Each gap in the log archive adds a backup, so a burst of gaps
// would push out the backups of all earlier periods. Those between the first and the last backup
// of a period therefore go first. Every period still adds a backup that pushes out an older one,
// as the date of a purge assumes.
//
// A clock that jumps away and returns adds two backups, although no period has passed. Those take
// no place of `keep`, or a few boots would push out all earlier backups. They still expire in
// their turn, because the names do not show which of the two clocks was right. Until the
// clock has returned, the backup of the jump does take a place.
//
// In these cases the names look as if time had passed, so a wrong clock takes up to two places:
// - the clock jumps forward into the very next period, when it goes wrong or when it is set;
// - the last backup before the jump and the first after the return are two or more periods apart;
// - the wrong clock reaches the end of a period before it is set;
// - within one true period, the clock jumps to several different wrong periods.
import type { NamedBackup } from './backup-name.ts';
import { periodOf } from './file-order.ts';

/** Returns up to `keep` backups, and those from jumps between them. The newest come first. */
export function keptBackups(
  backups: readonly NamedBackup[],
  keep: number,
  everyMs: number,
): readonly NamedBackup[] {
  // A clock that jumps can return to a period, so the backups of a period need not be neighbours.
  const byPeriod = backups.map((backup) => [periodOf(backup.atMs, everyMs), backup] as const);
  const [firsts, lasts] = [new Map(byPeriod), new Map(byPeriod.toReversed())];
  const outer = new Set([...firsts.values(), ...lasts.values()]);
  const inner = backups.filter((backup) => !outer.has(backup));
  const dropped = new Set(inner.reverse().slice(0, Math.max(0, backups.length - keep)));
  const left = backups.filter((backup) => !dropped.has(backup));
  const extra = addedByJumps(visitsOf(left, everyMs));
  const oldest = left.filter((backup) => !extra.has(backup))[keep - 1];
  return oldest === undefined ? left : left.slice(0, left.indexOf(oldest) + 1);
}

/** The backups that do not show that time has passed, as seen from the clock of the newest one. */
function addedByJumps(visits: readonly Visit[]): ReadonlySet<NamedBackup> {
  const extra = new Set<NamedBackup>();
  // Only one detour between the same two periods is free. A clock that boots into the same period
  // each time may be the wrong one, and its detours the true time.
  const excused = new Set<string>();
  for (let at = 0; at < visits.length; at++) {
    const [after, visit, before] = visits.slice(at, at + 3);
    if (!after || !visit || !before) break;
    const ends = `${before.period} ${after.period}`;
    if (excused.has(ends) || !isDetour(before.period, visit.period, after.period)) continue;
    excused.add(ends);
    // A detour across a whole period stands for that period, or a purge would miss its date.
    if (after.period <= before.period + 1) for (const backup of visit.backups) extra.add(backup);
    if (before.period === after.period) extra.add(after.first);
    at++;
  }
  // A later era within one visit is a return from a detour whose backup has gone.
  for (const { backups } of visits) {
    for (const [at, backup] of backups.entries()) {
      if (backup.era > (backups[at + 1] ?? backup).era) extra.add(backup);
    }
  }
  return extra;
}

/** A step into the next period is no jump, because time may really have passed. */
function isDetour(before: number, period: number, after: number): boolean {
  const isOutside = period < before || period > after;
  return before <= after && isOutside && period !== before + 1 && after !== period + 1;
}

/** Successive backups that are dated in one period. */
interface Visit {
  readonly period: number;
  readonly backups: NamedBackup[];
  first: NamedBackup;
}

function visitsOf(backups: readonly NamedBackup[], everyMs: number): readonly Visit[] {
  const visits: Visit[] = [];
  for (const backup of backups) {
    const [period, visit] = [periodOf(backup.atMs, everyMs), visits.at(-1)];
    if (visit?.period === period) {
      visit.backups.push(backup);
      visit.first = backup;
    } else visits.push({ period, backups: [backup], first: backup });
  }
  return visits;
}
