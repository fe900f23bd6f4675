// Chooses the backups that stay. Each gap in the log archive adds a backup, so a burst of gaps
// would push out the backups of all earlier periods. Those between the first and the last backup
// of a period therefore go first. Every period still adds a backup that pushes out an older one,
// as the date of a purge assumes.
import type { NamedBackup } from './backup-name.ts';

/** Returns up to `keep` backups. Both lists have the newest first. */
export function keptBackups(
  backups: readonly NamedBackup[],
  keep: number,
  everyMs: number,
): readonly NamedBackup[] {
  const periods = backups.map(({ atMs }) => Math.floor(atMs / everyMs));
  const inner = backups.filter((_, at) => at > 0 && periods[at - 1] === periods[at + 1]);
  const dropped = new Set(inner.reverse().slice(0, Math.max(0, backups.length - keep)));
  return backups.filter((backup) => !dropped.has(backup)).slice(0, keep);
}
