// The end of a lease inherits the time of the value that it deletes, so that it spares a later
// write from another site. But a merge with that value would have kept the lease, had the merge
// arrived in time. Against such a merge, the time at which the lease has ended counts.
import { hybridTimeMs, siteNameOf, type Version } from '../versions/index.ts';
import { covers, isLastIn, isResolverMerge, writesIn } from '../versions/internal.ts';
import { isMarked } from './marks/marks-label.ts';

/** `createdBy` of the deletions at the end of a lease. */
const LEASE_AUTHOR = /^lease \d+$/;

export function endsLeaseOf(end: Version<unknown>, merge: Version<unknown>): boolean {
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
