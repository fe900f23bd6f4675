// The names of scheduled backups, such as `shop_20260102T030405.678Z.backup`. The name has the
// time, so a store needs no metadata, and a copy to another store keeps the order.

export interface NamedBackup {
  readonly name: string;
  readonly prefix: string;
  /** When the backup began, in ms since 1970. */
  readonly atMs: number;
}

const NAME = /^(.+)_(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)\.backup$/;

export function backupName(prefix: string, atMs: number): string {
  return `${prefix}_${new Date(atMs).toISOString().replace(/[-:]/g, '')}.backup`;
}

/** Returns undefined for a name that `backupName` has not made. */
export function parseBackupName(name: string): NamedBackup | undefined {
  const [, prefix, year, month, dayAndHour, minute, seconds] = NAME.exec(name) ?? [];
  const atMs = Date.parse(`${year}-${month}-${dayAndHour}:${minute}:${seconds}`);
  return prefix === undefined || Number.isNaN(atMs) ? undefined : { name, prefix, atMs };
}
