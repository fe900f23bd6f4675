// Finds keys that were deleted at the sender, and whose deletion the sender has forgotten. Being
// absent is not enough: the key may be new here, and the sender may never have heard of it.
import {
  joinVectors,
  knows,
  nextHybridTime,
  type SiteLog,
  type Version,
} from '../../versions/index.ts';
import type { ScanPage, VersionBatch } from './messages.ts';

/** The XXH64 checksum of no bytes. */
const NO_CONTENT = 'ef46db3751d8e999';

/**
 * Returns a deletion for each key of this site that the page lacks, if the sender knows every write
 * that the key stands for.
 */
export function absentIn({ next, page, versions }: VersionBatch, log: SiteLog): readonly Version[] {
  if (page === undefined) return [];
  const { behind, namespace, same, upTo } = page;
  /** A site that is new has no keys here, so it does not need them. */
  let sent: ReadonlySet<string> | undefined;
  const deletions: Version[] = [];
  for (const local of log.behind(namespace, behind)) {
    const { deleted, key } = local;
    if (upTo !== undefined && key > upTo) break;
    sent ??= keysIn(namespace, versions);
    if (deleted || sent.has(key) || !knows(page.known, local)) continue;
    if (same.some(([from, end]) => key > from && key <= end)) continue;
    deletions.push(deletionOf(local, page, next.cursor.site));
  }
  return deletions;
}

function keysIn(namespace: string, versions: readonly Version[]): ReadonlySet<string> {
  const inside = versions.filter((version) => version.namespace === namespace);
  return new Set(inside.map(({ key }) => key));
}

/**
 * The deletion has a time just after the deleted version. With the time of now it would also win
 * against a key that was created again elsewhere.
 */
function deletionOf(local: Version, { revision }: ScanPage, site: string): Version {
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
