// Decides what a schedule uploads and removes. The names give the order of the files
// (`file-order.ts`), so the rule is short: a backup is due unless the last one is from this period,
// and the last `keep` backups stay, without counting those that a wrong clock has added
// (`kept-backups.ts`).
//
// Two kinds of backups are doubtful, and do not push out others:
//
// - Those of the last period, unless this schedule has seen the last upload succeed. An earlier
//   process may have failed to upload them.
// - Those that are dated ahead in era 0. Releases before 0.6 had no eras, so such a backup may be
//   older than the ones that sort before it.
//
// Both doubts end after `keep` further backups at the latest, as the date of a purge assumes.
import type { NamedBackup } from './backup-name.ts';
import { BEFORE_ALL, compareStamps, type FileStamp, isAhead, periodOf } from './file-order.ts';
import { keptBackups } from './kept-backups.ts';
import { completeOf, type ScheduleMemory } from './schedule-memory.ts';

type Backups = readonly NamedBackup[];

export interface BackupListing {
  /** The newest first. */
  readonly backups: Backups;
  /** The log archive can be restored to its end only from a backup that is not older than this. */
  readonly neededFrom: FileStamp;
}

export interface PlanSettings {
  readonly everyMs: number;
  readonly keep: number;
}

export interface BackupPlan {
  readonly isUploadDue: boolean;
  /** The backups to remove, oldest first, because a store may lock its newer files. */
  readonly remove: readonly string[];
  /** The oldest backup that stays. The log files that only earlier ones need are removed. */
  readonly keepLogsFrom: FileStamp;
  /** A backup beyond `keep` that has to go if the store is full, or none could ever follow. */
  readonly removeIfFull: string | undefined;
}

/** How long a store must refuse backups before it may count as full. At most half a period. */
const FULL_AFTER_MS = 1_800_000;

export function planBackups(
  listing: BackupListing,
  memory: ScheduleMemory,
  { everyMs, keep }: PlanSettings,
  { monotonicMs, wallMs }: { readonly monotonicMs: number; readonly wallMs: number },
): BackupPlan {
  const backups = completeOf(listing.backups, memory);
  const [last] = backups;
  const isCurrent =
    last !== undefined &&
    periodOf(last.atMs, everyMs) >= periodOf(wallMs, everyMs) &&
    !isAhead(last, wallMs, everyMs) &&
    compareStamps(last, listing.neededFrom) >= 0;

  const ahead = datedAhead(backups, wallMs, everyMs);
  const timely = backups.filter((backup) => !ahead.has(backup));
  const needed = new Set([
    ...keptBackups(backups, keep, everyMs),
    ...keptBackups(timely, keep, everyMs).slice(0, keep),
    ...(last?.name === memory.confirmed ? [] : backToEarlierPeriod(timely, everyMs)),
  ]);
  const oldest = backups.findLast((backup) => needed.has(backup));
  const keepLogsFrom = oldest ?? BEFORE_ALL;
  // A backup that is dated ahead may also be newer than the others, so it goes in its turn.
  const spared = [...ahead].filter((backup) => compareStamps(backup, keepLogsFrom) > 0);
  const kept = new Set([...needed, ...spared]);

  const refusedMs = monotonicMs - (memory.refusedSinceMs ?? monotonicMs);
  const mayBeFull = kept.size > keep && refusedMs >= Math.min(FULL_AFTER_MS, everyMs / 2);
  // The backup whose name sorts last may be the newest one, even if it is dated ahead.
  const doubtful = spared.findLast((backup) => backup !== last);
  const surplus = (kept.size > keep + 1 ? doubtful : undefined) ?? oldest;
  return {
    isUploadDue: !isCurrent || memory.gaps > 0,
    remove: listing.backups.flatMap((backup) => (kept.has(backup) ? [] : backup.name)).reverse(),
    keepLogsFrom,
    removeIfFull: mayBeFull ? surplus?.name : undefined,
  };
}

/** The first backup of a later era shows what time it was, even after those dates have passed. */
function datedAhead(backups: Backups, wallMs: number, everyMs: number): ReadonlySet<NamedBackup> {
  const endMs = backups.findLast(({ era }) => era > 0)?.atMs ?? wallMs;
  return new Set(backups.filter((backup) => backup.era === 0 && isAhead(backup, endMs, everyMs)));
}

/** The last backup, the first one of its period, and the one before that. */
function backToEarlierPeriod(backups: Backups, everyMs: number): Backups {
  const periods = backups.map(({ atMs }) => periodOf(atMs, everyMs));
  const earlier = periods.findIndex((period) => period !== periods[0]);
  const end = earlier < 0 ? backups.length : earlier;
  return backups.filter((_, at) => at === 0 || at === end - 1 || at === end);
}
