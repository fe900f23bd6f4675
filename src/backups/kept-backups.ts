// Chooses the backups that stay. Each gap in the log archive adds a backup, so a burst of gaps
// would push out the backups of all earlier periods. Those between the first and the last backup
// of a period therefore go first. Every period still adds a backup that pushes out an older one,
// as the date of a purge assumes.
import type { NamedBackup } from './backup-name.ts';
import { periodOf } from './file-order.ts';

/** Returns up to `keep` backups. Both lists have the newest first. */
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
  return backups.filter((backup) => !dropped.has(backup)).slice(0, keep);
}
