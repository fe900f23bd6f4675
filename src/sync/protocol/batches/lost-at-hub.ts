// A device has copies of the writes that its restored hub has lost. In a namespace that the device
// may only read, it can neither return nor merge them. So such a copy stays until the hub has
// another version of its key, or until the operator has discarded it by a restore to a point in
// time. A version with a write of the device itself never gives way.
import { compareStamps, type SiteLog, siteNameOf, type Version } from '../../../versions/index.ts';
import type { VersionBatch } from '../formats/messages.ts';
import { isAbsence, missingFromPage } from '../scans/infer-deletions.ts';

export type HubFields = Pick<VersionBatch, 'isRewound' | 'readOnly'>;

/** The local version that must give way to a version from the hub, if there is one. */
export function replacedBy(log: SiteLog, batch: HubFields, received: Version): Version | undefined {
  const { key, namespace, stamp } = received;
  const local = batch.readOnly?.includes(namespace) ? log.latest(namespace, key) : undefined;
  if (local === undefined || isAbsence(local) || hasOwnWrite(log, local)) return undefined;
  if (isAbsence(received)) return batch.isRewound && local;
  const order = compareStamps(stamp, local.stamp);
  return order === 'concurrent' || (order === 'behind' && batch.isRewound) ? local : undefined;
}

/** The local keys in the batch's page that only discarded writes have created. */
export function discardedIn(log: SiteLog, batch: VersionBatch): readonly Version[] {
  if (!batch.isRewound || !batch.readOnly?.includes(batch.page?.namespace ?? '')) return [];
  return [...missingFromPage(batch, log)].filter((local) => !hasOwnWrite(log, local));
}

function hasOwnWrite({ site }: SiteLog, { stamp }: Version): boolean {
  return Object.keys(stamp.ctx).some((each) => siteNameOf(each) === siteNameOf(site));
}
