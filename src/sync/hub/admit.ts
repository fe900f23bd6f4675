// Cuts a device's request down to what the device may say. All later code treats the rest as the
// request of any peer. A device vouches only for its own writes, so its vectors lose all other
// entries, and a dot that it forges can affect only the key that it writes.
import { hasTtl, isExpiry } from '../../kv/internal.ts';
import { isGranted } from '../../lib/grants.ts';
import { siteNameOf, type Version } from '../../versions/index.ts';
import {
  covers,
  includes,
  isSameDot,
  knowsWithRanges,
  linesNamed,
  mapKnowledge,
} from '../../versions/internal.ts';
import { metadataWrite } from '../common/metadata-keys.ts';
import type { DeviceSession } from '../peers/device-session.ts';
import {
  copiedScope,
  hasLines,
  inferDeletions,
  knownIn,
  knownInRanges,
  type SiteHeader,
  type VersionBatch,
} from '../protocol/index.ts';
import type { LocalSite } from '../site/local-site.ts';

const MAX_NAMESPACES = 256;
const MAX_NAMESPACE_BYTES = 1000;
const REFUSED =
  'a device has changed keys that it may only read. The device undoes those changes, and keeps ' +
  'them in its conflict records';
const LOST =
  'a device has writes that this site has lost in a restore, to keys that the device may only ' +
  'read. The device drops them, and keeps them in its conflict records: write those keys again';
const UNGRANTED =
  'a device replicates a namespace that it was not granted, so its changes there stay on the ' +
  'device. Grant that namespace, or stop replicating it';

/** Throws ERR_PEER_REFUSED. */
export function admitHeader(
  site: LocalSite,
  device: DeviceSession,
  header: SiteHeader,
): SiteHeader {
  if (header.lines === undefined || !hasLines(site.log)) {
    throw device.refusal('and its hub both need coxswain 0.7 or later, on every member');
  }
  if (header.namespaces.length > MAX_NAMESPACES) {
    throw device.refusal(
      `replicates ${header.namespaces.length} namespaces; the limit is ${MAX_NAMESPACES}`,
    );
  }
  const { grantedAt, grants, rescanAt } = device;
  const namespaces = [...new Set(header.namespaces)]
    .filter((each) => isForDevices(each) && isGranted(grants, 'read', each))
    .filter((each) => site.serves(each, () => device.countNewNamespace()))
    .sort();
  const ungranted = header.namespaces.find((each) => !isGranted(grants, 'read', each));
  if (ungranted !== undefined && device.warnedAt !== grantedAt) {
    device.warnedAt = grantedAt;
    site.logger.warn({ peer: device.site, namespace: ungranted }, UNGRANTED);
  }
  const readOnly = namespaces.filter((each) => !isGranted(grants, 'write', each));
  const own = Object.entries(header.versionVector).filter(([id]) => siteNameOf(id) === device.site);
  return {
    ...header,
    namespaces,
    access: { grantedAt, rescanAt, readOnly },
    lines: linesNamed(header.lines, new Set([site.name, device.site])),
    versionVector: Object.fromEntries(own),
    historyHashes: {},
    isLeaf: true,
    readOnly: undefined,
  };
}

/** No grant reaches the library's own namespaces. */
export function isForDevices(namespace: string): boolean {
  const isValid =
    /^[^./][^/]*$/.test(namespace) && Buffer.byteLength(namespace) <= MAX_NAMESPACE_BYTES;
  return isValid && !namespace.endsWith('.conflicts');
}

/** Undefined if the batch was built for other grants. The response tells the present ones. */
export async function admitBatch(
  site: LocalSite,
  device: DeviceSession,
  { access, namespaces, site: sender }: SiteHeader,
  batch: VersionBatch,
): Promise<VersionBatch | undefined> {
  const { after, block, floor, heads, isMore, knowledge = [], next, page, transactions } = batch;
  if (heads === undefined || siteNameOf(next.cursor.site) !== siteNameOf(sender)) {
    throw device.refusal('has sent a batch that is not from its own log');
  }
  const isForeign =
    next.namespaces.length > namespaces.length ||
    next.namespaces.some((each) => !namespaces.includes(each));
  if (access === undefined || isForeign) return undefined;
  await refuseChanges(site, device, batch, access.readOnly);
  const writable = new Set(namespaces.filter((each) => !access.readOnly.includes(each)));
  const isAdmitted = (version: Version) =>
    writable.has(version.namespace) ||
    (namespaces.includes(version.namespace) && endsOwnTtl(site, device, version));
  const versions = batch.versions.filter(isAdmitted);
  const scopes = new Set(Array.from(writable, (namespace) => copiedScope(next, namespace)));
  // The fields are listed, so that a later one is not trusted by accident.
  return {
    after,
    next,
    floor,
    isMore,
    transactions,
    versions,
    grantedAt: access.grantedAt,
    block: versions.length === batch.versions.length ? block : undefined,
    page: page && writable.has(page.namespace) ? page : undefined,
    heads: linesNamed(heads, new Set([site.name, device.site, ...site.lineage.awaitedIn(heads)])),
    knowledge: mapKnowledge(knowledge, (revision, id, scope) => {
      const isOwn = scopes.has(scope) && siteNameOf(id) === device.site;
      return isOwn && id in heads ? revision : 0;
    }),
  };
}

/** Only its writer deletes a key with a TTL, so a device may do that with a read grant too. */
function endsOwnTtl({ log }: LocalSite, device: DeviceSession, version: Version): boolean {
  const local = isExpiry(version) ? log.latest(version.namespace, version.key) : undefined;
  if (local === undefined || !hasTtl(local)) return false;
  const { dot } = local.stamp;
  return (
    siteNameOf(dot.site) === device.site && version.parents.some((each) => isSameDot(each, dot))
  );
}

/**
 * Orders the scan that undoes changes in read-only namespaces, before the checkpoint passes them.
 */
async function refuseChanges(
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
  const messageOf = ({ stamp }: Version) =>
    siteNameOf(stamp.dot.site) === device.site ? REFUSED : LOST;
  for (const message of new Set(refused.map(messageOf))) {
    const versions = refused.filter((each) => messageOf(each) === message);
    const { key, namespace } = versions[0] as Version;
    if (message === LOST) {
      if (site.namespacesWithLosses.has(namespace)) continue;
      site.namespacesWithLosses.add(namespace);
    }
    site.logger.warn({ peer: device.site, namespace, key, count: versions.length }, message);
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
