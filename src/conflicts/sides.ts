// Orders the two sides of a conflict by age, with the same result at every site.
import { hybridTimeMs, siteNameOf, type Version } from '../versions/index.ts';
import { compareAges, covers, isLastIn, isResolverMerge, writesIn } from '../versions/internal.ts';
import type { Conflict } from './conflict.ts';
import { isMarked } from './marks/marks-label.ts';

/** `createdBy` of the deletions at the end of a lease. */
const LEASE_AUTHOR = /^lease \d+$/;

/** One side of a conflict: `source` is the received version, and `target` the local one. */
export type Side = 'source' | 'target';

/**
 * The side with the later version.
 *
 * @internal
 */
export function newerSide({ source, target }: Pick<Conflict<unknown>, 'source' | 'target'>): Side {
  if (endsLeaseOf(source, target)) return 'source';
  if (endsLeaseOf(target, source)) return 'target';
  return compareVersionAges(source, target) > 0 ? 'source' : 'target';
}

/**
 * The opposite side.
 *
 * @internal
 */
export function otherSide(side: Side): Side {
  return side === 'source' ? 'target' : 'source';
}

/**
 * The end of a lease inherits the time of the value that it deletes, so that it spares a later
 * write from another site. But a merge with that value would have kept the lease, had the merge
 * arrived in time. Against such a merge, the time at which the lease has ended counts.
 */
function endsLeaseOf(end: Version<unknown>, merge: Version<unknown>): boolean {
  if (!end.deleted || !LEASE_AUTHOR.test(end.createdBy)) return false;
  // The default merge never joins a whole value with an object.
  if (merge.deleted || !isResolverMerge(merge) || isMarked(merge)) return false;
  const owner = siteNameOf(end.stamp.dot.site);
  const hasLeasedWrite = Object.entries(writesIn(merge)).some(([site, revision]) => {
    const dot = { site, revision };
    return siteNameOf(site) === owner && covers(end.stamp.ctx, dot) && isLastIn(merge, dot);
  });
  return hasLeasedWrite && end.createdAt >= hybridTimeMs(merge.stamp.hlc);
}

/** If one write has two contents, both have the same stamp, and only their checksums differ. */
function compareVersionAges(a: Version<unknown>, b: Version<unknown>): number {
  const age = compareAges(a.stamp, b.stamp);
  if (age !== 0) return age;
  return a.checksum < b.checksum ? -1 : 1;
}
