// Ends a device's keys with a TTL or a lease in the namespaces that it may now only read.
import { EXPIRY, hasRunOut, hasTtl, leaseOfWriter } from '../../kv/internal.ts';
import { siteNameOf, type Version } from '../../versions/index.ts';
import { isSameDot } from '../../versions/internal.ts';
import type { DeviceSession } from '../peers/device-session.ts';
import {
  lineageFieldFor,
  METADATA_NAMESPACE,
  type SiteHeader,
  type VersionBatch,
} from '../protocol/index.ts';
import type { LocalSite } from '../site/local-site.ts';

const EXPIRIES_PER_COMMAND = 200;

/** Only its writer expires a key. If that device may no longer write, the hub deletes the key. */
export async function repeatExpiries(
  site: LocalSite,
  device: DeviceSession,
  { versions }: VersionBatch,
  { grantedAt, readOnly }: NonNullable<SiteHeader['access']>,
): Promise<void> {
  const expired = versions.filter(hasRunOut).flatMap((end) => {
    const { key, namespace } = end;
    const local = readOnly.includes(namespace) ? site.log.latest(namespace, key) : undefined;
    if (local === undefined || !hasLifetimeLabel(local) || !isBasedOn(end, local)) return [];
    const isOwn = siteNameOf(local.stamp.dot.site) === device.site;
    return isOwn ? { namespace, key, revision: local.revision } : [];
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

/** A leased key has no label if it is a merge, or if release 0.8 has written it. */
export function hasLifetimeLabel(version: Version): boolean {
  return hasTtl(version) || leaseOfWriter(version) !== undefined;
}

export function isBasedOn({ parents }: Version, { stamp }: Version): boolean {
  return parents.some((each) => isSameDot(each, stamp.dot));
}
