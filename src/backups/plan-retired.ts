// Decides which files of a retired store expire: those of a member that was removed, or that has
// lost or healed its disk. They go when that member would have removed them.
import type { NamedBackup } from './backup-name.ts';
import { compareStamps, type FileStamp, periodOf } from './file-order.ts';
import type { OwnFiles } from './own-files.ts';
import type { OwnerMarker } from './owner-marker.ts';
import type { PlanSettings } from './plan-backups.ts';

/** The store of each member of the cluster, by its id. Undefined if the store is not known. */
export type MemberStores = ReadonlyMap<string, string | undefined>;

/** The points that must stay restorable. */
export interface KeptPoints {
  readonly everyMs: number;
  readonly firstPeriod: number;
  /** The first entry in the log files since the oldest backup. Infinity without such files. */
  readonly firstIndex: number;
}

/**
 * The prefixes of the retired stores among the markers of one cluster. There are none while another
 * member keeps its backups for longer than `own`, because that member decides.
 */
export function retiredPrefixes(
  markers: readonly OwnerMarker[],
  own: OwnerMarker,
  stores: MemberStores,
): readonly string[] {
  const marked = new Set([own, ...markers].map(({ prefix }) => prefix));
  const retired = new Set<string>();
  for (const { keepMs, prefix } of markers) {
    if (prefix === own.prefix) continue;
    const name = memberIn(prefix);
    const member = [...stores].find(([id]) => encodeURIComponent(id) === name);
    const present = member && (member[1] === undefined ? prefix : `${name}_${member[1]}`);
    // A marker speaks for its member until the new store of that member has one.
    const isInForce = present === prefix || (present !== undefined && !marked.has(present));
    if (isInForce && keepMs > own.keepMs) return [];
    if (present !== prefix) retired.add(prefix);
  }
  return [...retired];
}

/** The other members that have a marker, of their present store or of a former one. */
export function sharersOf(
  markers: readonly OwnerMarker[],
  own: OwnerMarker,
  stores: MemberStores,
): readonly string[] {
  const names = new Set(markers.map(({ prefix }) => memberIn(prefix)));
  names.delete(memberIn(own.prefix));
  return [...stores.keys()].filter((id) => names.has(encodeURIComponent(id)));
}

/** The member's id, as it is encoded in the names of files. */
function memberIn(prefix: string): string {
  return prefix.slice(0, prefix.lastIndexOf('_'));
}

/**
 * Undefined until a member has `keep` backups of its own. The clock and those backups must agree
 * that a period is over, because the clock may jump, and one period may have several backups.
 */
export async function keptPoints(
  own: OwnFiles,
  kept: readonly NamedBackup[],
  { everyMs, keep }: PlanSettings,
  wallMs: number,
): Promise<KeptPoints | undefined> {
  const oldest = kept.at(-1);
  if (oldest === undefined || kept.length < keep) return undefined;
  const firstPeriod = kept.reduce(
    (first, { atMs }) => Math.min(first, periodOf(atMs, everyMs)),
    periodOf(wallMs, everyMs) - (keep - 1),
  );
  let firstIndex = Number.POSITIVE_INFINITY;
  await own.eachLog((log) => {
    if (compareStamps(log, oldest) >= 0) firstIndex = Math.min(firstIndex, log.first);
  });
  return { everyMs, firstPeriod, firstIndex };
}

/** Backups come first, so that a removal which breaks off leaves no backup without its log. */
export async function expiredFiles(files: OwnFiles, points: KeptPoints): Promise<string[]> {
  const { everyMs, firstIndex, firstPeriod } = points;
  const isRecent = ({ atMs }: FileStamp) => periodOf(atMs, everyMs) >= firstPeriod;
  const { backups } = files;
  const logs: string[] = [];
  let hasRecent = backups.some(isRecent);
  await files.eachLog((log) => {
    hasRecent ||= isRecent(log);
    logs.push(log.name);
  });
  const namesFrom = (at: number) => backups.slice(at).map(({ name }) => name);
  if (!hasRecent) {
    // Old dates on recent entries may come from a clock that was behind.
    const hasRecentEntries = (files.lastLog?.last ?? 0) >= firstIndex;
    return hasRecentEntries ? [] : namesFrom(0).reverse().concat(logs);
  }
  // Without a backup in the first period, a restore into that period needs the backup before it.
  let at = backups.findLastIndex(isRecent);
  const first = backups[at];
  if (first === undefined || periodOf(first.atMs, everyMs) > firstPeriod) at++;
  const base = backups[at];
  if (base === undefined) return [];
  const expired = namesFrom(at + 1).reverse();
  return expired.concat(await files.expiredLogs(base, 0));
}
