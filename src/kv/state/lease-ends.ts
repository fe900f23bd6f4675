// The end of a lease must delete only what would have had the lease if the sites had met in time.
//
// A whole value loses its lease to any later write, so its deletion inherits its time. An object
// keeps its lease in a merge with later objects, so its deletion has the time of day, and a label
// from which any site can tell the writes that have replaced the object.
import { siteNameOf, type Version } from '../../versions/index.ts';
import { covers, dotText, isLastIn, mayHaveFields, writesIn } from '../../versions/internal.ts';
import type { SiteTime } from './lifetimes.ts';
import { withTimeAfter } from './new-version.ts';

/** The time of the deleted object, and the dot of the write that attached the lease. */
const LABEL = 'leased-write';
const LEASED_WRITE = /^([0-9a-f]{16}) (\S+):(\d{1,15})$/;

/** Completes the deletion of `leased`, whose lease has ended. */
export function asLeaseEnd(deletion: Version, leased: Version, time: SiteTime): Version {
  if (!mayHaveFields(leased)) return withTimeAfter(deletion, [leased], time);
  const name = siteNameOf(deletion.stamp.dot.site);
  const own = Object.entries(writesIn(leased))
    .map(([site, revision]) => ({ site, revision }))
    .find((dot) => siteNameOf(dot.site) === name && isLastIn(leased, dot));
  if (own === undefined) return deletion;
  return { ...deletion, labels: { [LABEL]: `${leased.stamp.hlc} ${dotText(own)}` } };
}

/** True if `end` deletes a leased object that `version` would have replaced. @internal */
export function outlivesLease(version: Version, end: Version): boolean {
  if (version.deleted || !end.deleted) return false;
  const [, hlc, site, revision] = LEASED_WRITE.exec(end.labels?.[LABEL] ?? '') ?? [];
  if (hlc === undefined || site === undefined) return false;
  if (!mayHaveFields(version)) return version.stamp.hlc > hlc;
  const dot = { site, revision: Number(revision) };
  return covers(writesIn(version), dot) && !isLastIn(version, dot);
}
