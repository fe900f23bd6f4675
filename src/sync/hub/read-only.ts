// What a hub does about a device's changes in the namespaces that the device may only read.
import { EXPIRY, hasTtl, isExpiry } from '../../kv/internal.ts';
import { siteNameOf, type Version } from '../../versions/index.ts';
import { covers, includes, isSameDot, knowsWithRanges } from '../../versions/internal.ts';
import { metadataWrite } from '../common/metadata-keys.ts';
import type { DeviceSession } from '../peers/device-session.ts';
import {
  inferDeletions,
  knownIn,
  knownInRanges,
  lineageFieldFor,
  METADATA_NAMESPACE,
  type SiteHeader,
  type VersionBatch,
} from '../protocol/index.ts';
import type { LocalSite } from '../site/local-site.ts';

const EXPIRIES_PER_COMMAND = 200;
const REFUSED =
  'a device has changed keys that it may only read. The device undoes those changes, and keeps ' +
  'them in its conflict records';
const LOST =
  'a device has writes that this site has lost in a restore, to keys that the device may only ' +
  'read. The device drops them, and keeps them in its conflict records: write those keys again';

/** Only its writer expires a key. If that device may no longer write, the hub deletes the key. */
export async function repeatExpiries(
  site: LocalSite,
  device: DeviceSession,
  { versions }: VersionBatch,
  { grantedAt, readOnly }: NonNullable<SiteHeader['access']>,
): Promise<void> {
  const expired = versions.filter(isExpiry).flatMap(({ key, namespace, parents }) => {
    const local = readOnly.includes(namespace) ? site.log.latest(namespace, key) : undefined;
    if (local === undefined || !hasTtl(local)) return [];
    const { dot } = local.stamp;
    const isOwn = siteNameOf(dot.site) === device.site;
    const isCurrent = parents.some((each) => isSameDot(each, dot));
    return isOwn && isCurrent ? { namespace, key, revision: local.revision } : [];
  });
  // This member may not have heard of a revocation yet.
  const granted = { namespace: METADATA_NAMESPACE, key: device.grantsKey, revision: grantedAt };
  for (let at = 0; at < expired.length; at += EXPIRIES_PER_COMMAND) {
    const keys = expired.slice(at, at + EXPIRIES_PER_COMMAND);
    await site.propose({
      type: 'write',
      ...EXPIRY,
      ...lineageFieldFor(site.log),
      writes: keys.map(({ key, namespace }) => ({ namespace, key, delete: true })),
      conditions: [...keys, granted],
    });
  }
}

/**
 * Orders the scan that undoes changes in read-only namespaces, before the checkpoint passes them.
 */
export async function refuseChanges(
  site: LocalSite,
  device: DeviceSession,
  batch: VersionBatch,
  readOnly: readonly string[],
): Promise<void> {
  const isScanned = readOnly.includes(batch.page?.namespace ?? '');
  const changes = [...batch.versions, ...(isScanned ? inferDeletions(batch, site.log) : [])];
  const refused = changes.filter(
    (each) => readOnly.includes(each.namespace) && isChange(site, each),
  );
  if (refused.length === 0) return;
  await site.propose({
    type: 'write',
    by: `sync ${device.site}`,
    writes: [metadataWrite(device.rescanKey, {})],
  });
  await site.refresh();
  const warn = (versions: readonly Version[], message: string) => {
    const { key, namespace } = versions[0] as Version;
    site.logger.warn({ peer: device.site, namespace, key, count: versions.length }, message);
  };
  const isOwn = ({ stamp }: Version) => siteNameOf(stamp.dot.site) === device.site;
  if (refused.some(isOwn)) warn(refused.filter(isOwn), REFUSED);
  for (const namespace of readOnly) {
    const lost = refused.filter((each) => each.namespace === namespace && !isOwn(each));
    if (lost.length === 0 || site.namespacesWithLosses.has(namespace)) continue;
    site.namespacesWithLosses.add(namespace);
    warn(lost, LOST);
  }
}

function isChange({ log, metadata }: LocalSite, version: Version): boolean {
  const { deleted, key, namespace, stamp } = version;
  const local = log.latest(namespace, key);
  if (deleted && local?.deleted !== false) return false;
  if (local === undefined) {
    const ranges = knownInRanges(metadata, namespace);
    return !knowsWithRanges(knownIn(metadata, namespace), ranges, version);
  }
  // An expiry is a change only if the device has written the version that has expired.
  if (isExpiry(version)) return !version.parents.every((dot) => covers(local.stamp.ctx, dot));
  return !includes(local.stamp.ctx, stamp.ctx);
}
