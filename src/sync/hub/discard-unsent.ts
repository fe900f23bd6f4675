// Gives up a device's changes that cannot be sent. A key becomes an absence, which deletes nothing
// at any other site, and a scan then brings the hub's version back. If a discarded transaction has
// replaced a write that can still be sent, that write returns instead.

import type { Write } from '../../kv/index.ts';
import { DISCARD } from '../../kv/internal.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { splitBySize } from '../../lib/split-by-size.ts';
import { type SiteLog, siteNameOf, type Version } from '../../versions/index.ts';
import { covers, isResolverMerge } from '../../versions/internal.ts';
import type { PeerLink } from '../client/peer-link.ts';
import { metadataWrite } from '../common/metadata-keys.ts';
import { confirmedBy, keyOfStatus, storedStatus } from '../peers/stored-status.ts';
import {
  absenceOf,
  encodeRecord,
  isWrittenHere,
  keyOfPeer,
  lineageFieldFor,
  METADATA_NAMESPACE,
  withRescan,
} from '../protocol/index.ts';
import type { LocalSite } from '../site/local-site.ts';
import { jointWritesAfter } from '../status/joint-writes.ts';

const KEYS_PER_COMMAND = 200;
const COMMAND_BYTES = KEYS_PER_COMMAND * 2048;

/** Returns the number of keys. */
export async function discardUnsent(
  site: LocalSite,
  links: readonly PeerLink[],
  namespace: string,
): Promise<number> {
  await site.refresh();
  const hubs = links.filter(({ unsent }) => unsent.unsendable().includes(namespace));
  if (hubs.length === 0) {
    throw invalidArgument(
      `discardUnsent: no hub refuses the changes in ${JSON.stringify(namespace)}; accepted: a ` +
        'namespace that this device may not write, or no longer replicates',
    );
  }
  let count = 0;
  for (const link of hubs) {
    count += await link.peer.inTurn(() => discardFor(site, link, namespace));
    link.restart();
  }
  return count;
}

async function discardFor(site: LocalSite, link: PeerLink, namespace: string): Promise<number> {
  await site.refresh();
  const { log, metadata } = site;
  const keys = link.unsent.keysIn(namespace);
  // Until the last of `keys` is gone, the other parts of its transactions are held back.
  const recount = withOnlyPurged(log, link, namespace);
  const all = [
    ...(keys.length > 0 ? withoutOtherParts(site, link, namespace) : []),
    ...keys.flatMap((key) => log.latest(namespace, key) ?? []).map((each) => removal(log, each)),
  ];
  const seen = new Map(all.map((each) => [each, log.latest(each.namespace, each.key)]));
  // The application may write such a key meanwhile. A received version has a condition of its own.
  const unchanged = (write: Write) => {
    const { deleted, key, namespace, revision } = seen.get(write) ?? {};
    if (write.received || key === undefined || namespace === undefined) return [];
    return { namespace, key, revision: deleted ? 0 : (revision ?? 0) };
  };
  const { returned = [], rest = [] } = Object.groupBy(all, ({ received }) =>
    received?.version.settled ? 'returned' : 'rest',
  );
  // A command that ends with the hub's record passes for the hub's batch. The returned versions
  // must count as unsent, so they get commands without that record.
  for (const writes of splitBySize(returned, sizeOf, COMMAND_BYTES))
    await site.propose({ type: 'write', by: DISCARD, writes, ...lineageFieldFor(log) });
  for (const some of splitBySize(rest, sizeOf, COMMAND_BYTES)) {
    const writes = [...some, ...recount];
    const { record, revision } = metadata.recordOf(link.peer.site);
    const name = { namespace: METADATA_NAMESPACE, key: keyOfPeer(link.peer.site) };
    if (record !== undefined) {
      const content = encodeRecord({ ...record, checkpoint: withRescan(record.checkpoint) });
      writes.push({ ...name, content, contentType: 'application/json' });
    }
    await site.propose({
      type: 'write',
      by: DISCARD,
      writes,
      conditions: [{ ...name, revision }, ...writes.flatMap(unchanged)],
      ...lineageFieldFor(log),
    });
    await site.refresh();
  }
  if (all.length > 0) {
    const fields = { peer: link.peer.site, namespace, count: all.length, notice: true };
    site.logger.info(fields, 'unsent changes were discarded');
  }
  return all.length;
}

/** Each write counts with a minimum size, which limits a command to `KEYS_PER_COMMAND`. */
function sizeOf({ received }: Write): number {
  return Math.max(received?.version.content?.length ?? 0, COMMAND_BYTES / KEYS_PER_COMMAND);
}

/** A deletion whose tombstone is gone cannot be discarded, so the stored status still counts it. */
function withOnlyPurged(log: SiteLog, { peer, unsent }: PeerLink, namespace: string): Write[] {
  const stored = storedStatus(log, peer.site);
  if (!stored.deleted?.some(([name]) => name === namespace)) return [];
  const purged = unsent.waiting().get(namespace)?.purged ?? 0;
  const deleted = stored.deleted.map((each) =>
    each[0] === namespace ? [namespace, each[1], purged, 0] : each,
  );
  return [metadataWrite(keyOfStatus(peer.site), { ...stored, deleted })];
}

function removal({ site }: SiteLog, local: Version): Write {
  return replacement(local, absenceOf(local, site, DISCARD));
}

function replacement({ key, namespace, revision: seen }: Version, version: Version): Write {
  return { namespace, key, received: { version, take: 'source', seen, replaces: true } };
}

/**
 * Takes back what the same transactions have written to other namespaces. A later write to such a
 * key stays, and an earlier one that is still unsent returns.
 */
function withoutOtherParts(site: LocalSite, { peer }: PeerLink, denied: string): readonly Write[] {
  const { log, metadata } = site;
  const confirmed = confirmedBy(metadata, peer);
  const isUnsent = ({ namespace, revision }: Version) => revision > (confirmed.get(namespace) ?? 0);
  const isShared = ({ namespace }: Version) =>
    namespace !== denied &&
    metadata.namespaces.includes(namespace) &&
    !peer.unshared.includes(namespace);
  const parts = [...jointWritesAfter(log, confirmed.get(denied) ?? 0)]
    .filter((versions) => versions.some(({ namespace }) => namespace === denied))
    .flatMap((versions) => versions.filter((each) => isShared(each) && isUnsent(each)));
  const revisions = new Set(parts.map(({ revision }) => revision));
  const byKey = new Map(parts.map((part) => [`${part.namespace}/${part.key}`, part]));
  return [...byKey.values()].flatMap(({ key, namespace }) => {
    const latest = log.latest(namespace, key);
    const first = firstPartUnder(log, latest, revisions);
    if (latest === undefined || first === undefined) return [];
    const before = log.latest(namespace, key, first.revision - 1);
    if (!before || !isUnsent(before) || !(before.settled || isWrittenHere(log, before)))
      return removal(log, latest);
    // With its old stamp, `before` merges with the hub's edit. A rollback would replace that edit.
    if (!isWrittenHere(log, before) || hasMetOthers(latest, before))
      return replacement(latest, { ...before, settled: true });
    if (before.deleted) return { namespace, key, delete: true, ifExists: true };
    return { namespace, key, rollbackTo: before.version };
  });
}

/** True if `later` includes a write of another site that `earlier` does not. */
function hasMetOthers(later: Version, { stamp }: Version): boolean {
  return Object.entries(later.stamp.ctx).some(([site, revision]) => {
    return (
      siteNameOf(site) !== siteNameOf(stamp.dot.site) && !covers(stamp.ctx, { site, revision })
    );
  });
}

/** The earliest of the parts that are followed only by other parts, and by automatic decisions. */
function firstPartUnder(
  log: SiteLog,
  latest: Version | undefined,
  parts: ReadonlySet<number>,
): Version | undefined {
  let first: Version | undefined;
  for (let each = latest; each; each = log.latest(each.namespace, each.key, each.revision - 1)) {
    if (parts.has(each.revision)) first = each;
    else if (!each.settled && !(isWrittenHere(log, each) && isResolverMerge(each))) break;
  }
  return first;
}
