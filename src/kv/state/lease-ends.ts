// The end of a lease must delete only what would have had the lease if the sites had met in time.
//
// A whole value loses its lease to any later write, so its deletion inherits its time. An object
// keeps its lease in a merge with later objects, so its deletion has the time of day, and a label
// from which any site can tell the writes that have replaced the object.
import { siteNameOf, type Version } from '../../versions/index.ts';
import {
  covers,
  isLastIn,
  leasedWriteIn,
  leasedWriteLabel,
  mayHaveFields,
  writesIn,
} from '../../versions/internal.ts';
import type { SiteTime } from './lifetimes.ts';
import { isExpiry, type WriteOrigin, withTimeAfter } from './new-version.ts';

/** Completes the deletion of `leased`, whose lease has ended. */
export function asLeaseEnd(deletion: Version, leased: Version, time: SiteTime): Version {
  if (!mayHaveFields(leased)) return withTimeAfter(deletion, [leased], time);
  const name = siteNameOf(deletion.stamp.dot.site);
  const own = Object.entries(writesIn(leased))
    .map(([site, revision]) => ({ site, revision }))
    .find((dot) => siteNameOf(dot.site) === name && isLastIn(leased, dot));
  if (own === undefined) return deletion;
  return { ...deletion, labels: leasedWriteLabel({ hlc: leased.stamp.hlc, dot: own }) };
}

/** True if `end` deletes a leased object that `version` would have replaced. @internal */
export function outlivesLease(version: Version, end: Version): boolean {
  if (version.deleted || !end.deleted) return false;
  const leased = leasedWriteIn(end.labels);
  if (leased === undefined) return false;
  const { dot, hlc } = leased;
  if (!mayHaveFields(version)) return version.stamp.hlc > hlc;
  return covers(writesIn(version), dot) && !isLastIn(version, dot);
}

/** The origin of the deletions at the end of a lease. */
export function leaseEndOrigin(id: number, how: string, timeMs: number): WriteOrigin {
  return { timeMs, by: `lease ${id}`, reason: `the lease is ${how}`, isLeaseEnd: true };
}

/** True for the deletion of a key whose TTL or lease has ended. @internal */
export function hasRunOut(version: Version): boolean {
  const { createdBy, deleted, reason = '' } = version;
  if (isExpiry(version)) return true;
  return deleted && createdBy.startsWith('lease ') && reason.startsWith('the lease is ');
}
