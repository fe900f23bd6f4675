// Infers deletions during a scan, for keys whose tombstones the sender has already purged. Absence
// from the page is not enough: the key may be new here and not yet replicated to the sender.
import {
  joinVectors,
  nextHybridTime,
  type SiteLog,
  type Version,
} from '../../../versions/index.ts';
import { knowsWithRanges } from '../../../versions/internal.ts';
import type { ScanPage, VersionBatch } from '../formats/messages.ts';

/** The XXH64 checksum of empty content. */
const NO_CONTENT = 'ef46db3751d8e999';
const NO_TIME = '0000000000000000';

/**
 * Returns a deletion for each local key that is missing from the batch's page, provided that the
 * sender has forgotten the key's write.
 */
export function inferDeletions(batch: VersionBatch, log: SiteLog): readonly Version[] {
  const { next, page } = batch;
  if (page === undefined) return [];
  const { ranges = [], versionVector } = page;
  const deadKeys = new Set(page.deadKeys);
  return [...missingFromPage(batch, log)]
    .filter((local) => !deadKeys.has(local.key) && knowsWithRanges(versionVector, ranges, local))
    .map((local) => deletionOf(local, page, next.cursor.site));
}

/** The existing local keys in the range of the batch's page, which the sender lacks. */
export function* missingFromPage(
  { page, versions }: VersionBatch,
  log: SiteLog,
): Generator<Version, void, undefined> {
  if (page === undefined) return;
  const { afterKey, namespace, same, upTo } = page;
  /** Built lazily: a new site has no local keys, and never needs this set. */
  let sent: ReadonlySet<string> | undefined;
  for (const local of log.behind(namespace, afterKey)) {
    const { deleted, key } = local;
    if (upTo !== undefined && key > upTo) return;
    sent ??= keysIn(namespace, versions);
    if (deleted || sent.has(key)) continue;
    if (!same.some(([from, end]) => key > from && key <= end)) yield local;
  }
}

/** A tombstone that stands for no write, so any version of its key replaces it. */
export function absenceOf(local: Version, site: string, createdBy: string): Version {
  const stamp = { dot: { site, revision: 1 }, ctx: { [site]: 1 }, hlc: NO_TIME };
  return { ...deletionOf(local, stamp.dot, site), createdBy, parents: [], stamp };
}

/** True for the tombstone of a discarded change. No user has deleted anything by it. */
export function isAbsence({ deleted, parents, stamp }: Version): boolean {
  return deleted && parents.length === 0 && stamp.hlc === NO_TIME;
}

function keysIn(namespace: string, versions: readonly Version[]): ReadonlySet<string> {
  const inside = versions.filter((version) => version.namespace === namespace);
  return new Set(inside.map(({ key }) => key));
}

/**
 * The deletion is timestamped just after the deleted version. With the current time, it would also
 * win against a key that was recreated elsewhere.
 */
function deletionOf(
  local: Version,
  { revision }: Pick<ScanPage, 'revision'>,
  site: string,
): Version {
  const { createdAt, key, namespace, stamp, version } = local;
  const dot = { site, revision };
  return {
    key,
    namespace,
    version,
    revision: local.revision,
    content: undefined,
    deleted: true,
    kind: 'delete',
    checksum: NO_CONTENT,
    checksumAlgorithm: 'xxh64',
    parents: [stamp.dot],
    createdAt,
    createdBy: '',
    stamp: {
      dot,
      ctx: joinVectors(stamp.ctx, { [site]: revision }),
      hlc: nextHybridTime(stamp.hlc, 0),
    },
  };
}
