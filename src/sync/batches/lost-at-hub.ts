// A device has copies of the writes that its restored hub has lost. In a namespace that the device
// may only read, it can neither return nor merge them. So such a copy gives way to what the hub has
// now, which the device learns from a scan. Only an unsent change of the device itself stays.
import { hasRunOut } from '../../kv/internal.ts';
import {
  compareStamps,
  type SiteLog,
  siteNameOf,
  type Vector,
  type Version,
} from '../../versions/index.ts';
import { writesIn } from '../../versions/internal.ts';
import { isAbsence, isWrittenHere, missingFromPage, type VersionBatch } from '../protocol/index.ts';

export type HubFields = Pick<VersionBatch, 'page' | 'readOnly'>;

/** The local version that must give way to a version from the hub, if there is one. */
export function replacedBy(log: SiteLog, batch: HubFields, received: Version): Version | undefined {
  const { key, namespace, stamp } = received;
  const local = log.latest(namespace, key);
  if (local === undefined || isAbsence(local)) return undefined;
  if (isAbsence(received)) return isInPage(batch, local) && !isOwed(log, local) ? local : undefined;
  const order = compareStamps(stamp, local.stamp);
  // Only a page has the hub's latest version. In the log, a later one may follow.
  const isLost = order === 'concurrent' || (order === 'behind' && isInPage(batch, local));
  return isLost && !isOwed(log, local, stamp.ctx) ? local : undefined;
}

/** The local keys in the batch's page that the hub does not have. */
export function lostIn(log: SiteLog, batch: VersionBatch): readonly Version[] {
  return [...missingFromPage(batch, log)].filter((local) => !isOwed(log, local));
}

function isInPage({ page }: HubFields, { key, namespace }: Version): boolean {
  return page?.namespace === namespace && key > page.afterKey && key <= (page.upTo ?? key);
}

/** The deletion that this site had before it merged other deletions of the key into `version`. */
export function firstDeletionIn(log: SiteLog, version: Version): Version {
  const { deleted, key, namespace, revision, settled } = version;
  const earlier = settled && deleted ? log.latest(namespace, key, revision - 1) : undefined;
  return earlier?.deleted ? firstDeletionIn(log, earlier) : version;
}

/** The writes that a peer needs. The end of a TTL or a lease stands for the ended write. */
export function owedWritesIn(version: Version): Vector {
  if (!hasRunOut(version)) return writesIn(version);
  return Object.fromEntries(version.parents.map((dot) => [dot.site, dot.revision]));
}

/** True if the version is, or has merged, a write of this device that `atHub` does not cover. */
function isOwed(log: SiteLog, local: Version, atHub: Vector = {}): boolean {
  if (local.settled !== true && !isWrittenHere(log, local)) return false;
  const first = firstDeletionIn(log, local);
  // The hub repeats an expiry, but not one that was merged. That key returns, and expires again.
  const writes = first !== local && hasRunOut(first) ? owedWritesIn(first) : local.stamp.ctx;
  return Object.entries(writes).some(([site, revision]) => {
    return siteNameOf(site) === siteNameOf(log.site) && revision > (atHub[site] ?? 0);
  });
}
