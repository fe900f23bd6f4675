// Gives up a device's changes that cannot be sent. A key becomes an absence, which deletes nothing
// at any other site, and a scan then brings the hub's version back. If a discarded transaction has
// replaced a write that can still be sent, or that has a lease, that write returns instead.

import { CoxswainError } from '../../errors.ts';
import type { Write } from '../../kv/index.ts';
import { DISCARD } from '../../kv/internal.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { splitBySize } from '../../lib/split-by-size.ts';
import type { Dot, SiteLog, Version } from '../../versions/index.ts';
import { covers, ownVector } from '../../versions/internal.ts';
import type { PeerLink } from '../client/peer-link.ts';
import { metadataWrite } from '../common/metadata-keys.ts';
import { deletionsAppliedBy } from '../peers/applied-deletions.ts';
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
import { type Discard, isDiscarded, storeDiscard, storedDiscards } from '../status/discards.ts';
import { firstPartUnder, jointWritesAfter } from '../status/joint-writes.ts';
import { isStampedAhead, regroupWrites } from '../status/regroup-writes.ts';

const KEYS_PER_COMMAND = 200;
const COMMAND_BYTES = KEYS_PER_COMMAND * 2048;

/** Returns the number of keys. */
export async function discardUnsent(
  site: LocalSite,
  links: ReadonlyMap<string, PeerLink>,
  namespace: string,
): Promise<number> {
  await site.refresh();
  const hubs = [...links.values()].filter((link) => refuses(link, namespace));
  if (hubs.length === 0) {
    throw invalidArgument(
      `discardUnsent: no hub refuses the changes in ${JSON.stringify(namespace)}; accepted: a ` +
        'namespace that this device may not write, or no longer replicates',
    );
  }
  let count = 0;
  for (const link of hubs) {
    count += await link.peer.inTurn(() => discardFor(site, link, links, namespace));
    link.restart();
  }
  return count;
}

function refuses({ unsent }: PeerLink, namespace: string): boolean {
  return unsent.unsendable().includes(namespace);
}

async function discardFor(
  site: LocalSite,
  link: PeerLink,
  links: ReadonlyMap<string, PeerLink>,
  namespace: string,
): Promise<number> {
  await site.refresh();
  const { log, metadata } = site;
  const keys = link.unsent.keysIn(namespace);
  // Until the last of `keys` is gone, the other parts of its transactions are held back.
  const recount = withOnlyPurged(log, link, namespace);
  const confirmed = confirmedBy(metadata, link.peer).get(namespace) ?? 0;
  const discard: Discard = [namespace, confirmed, log.revision];
  const all = [
    ...(keys.length > 0 ? withoutOtherParts(site, link, discard) : []),
    ...keys.flatMap((key) => log.latest(namespace, key) ?? []).map((each) => removal(log, each)),
  ];
  const others = [...links.values()].filter((each) => each !== link && !refuses(each, namespace));
  checkOnlyHere(site, others, all);
  for (const some of splitBySize(all, sizeOf, COMMAND_BYTES)) {
    const writes = [...some, ...recount];
    // The record comes with the last command, because it releases the keys that are held back.
    if (some.at(-1) === all.at(-1)) writes.push(storeDiscard(log, discard));
    const { record, revision } = metadata.recordOf(link.peer.site);
    const name = { namespace: METADATA_NAMESPACE, key: keyOfPeer(link.peer.site) };
    if (record !== undefined) {
      const content = encodeRecord({ ...record, checkpoint: withRescan(record.checkpoint) });
      // At the end, the record would make this command pass for a batch of the hub.
      writes.unshift({ ...name, content, contentType: 'application/json' });
    }
    await site.propose({
      type: 'write',
      by: DISCARD,
      writes,
      conditions: [{ ...name, revision }],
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

/** Throws if another site may have the values, because that site would keep and return them. */
function checkOnlyHere(
  site: LocalSite,
  others: readonly PeerLink[],
  writes: readonly Write[],
): void {
  const namespaces = [...new Set(writes.map(({ namespace }) => namespace))];
  const sharing = others.find(({ peer }) =>
    namespaces.some(
      (each) =>
        !peer.unshared.includes(each) && deletionsAppliedBy(site.metadata, peer, each) < Infinity,
    ),
  );
  if (sharing === undefined) return;
  const { site: name } = sharing.peer;
  throw invalidArgument(
    `discardUnsent: ${name} may have received these changes, and would keep them. To send them, ` +
      `grant the namespace again. To discard them, remove ${name} and repeat the call; ` +
      `if ${name} has the changes, empty its data directory before you add it again`,
  );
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
 * key stays. An earlier one returns if it is still unsent or has a lease, and was not discarded.
 */
function withoutOtherParts(site: LocalSite, { peer }: PeerLink, discard: Discard): Write[] {
  const { log, metadata } = site;
  const confirmed = confirmedBy(metadata, peer);
  const isUnsent = ({ namespace, revision }: Version) => revision > (confirmed.get(namespace) ?? 0);
  const isShared = ({ namespace }: Version) =>
    namespace !== discard[0] &&
    metadata.namespaces.includes(namespace) &&
    !peer.unshared.includes(namespace);
  const starts = metadata.namespaces.map((each) => [each, confirmed.get(each) ?? 0] as const);
  const isPart = (version: Version) => isShared(version) && isUnsent(version);
  const transactions = [...jointWritesAfter(log, 0)];
  for (const versions of regroupWrites(log, [...starts, ...storedDiscards(log), discard])) {
    if (!versions.some(isStampedAhead)) transactions.push(versions);
    else if (isDiscarded([discard], versions) && versions.some(isPart)) throw compacted();
  }
  const versionsOf = (discards: readonly Discard[]) =>
    transactions.filter((each) => isDiscarded(discards, each)).flat();
  const parts = versionsOf([discard]).filter(isPart);
  const earlier = versionsOf(storedDiscards(log));
  const revisions = new Set([...parts, ...earlier].map(({ revision }) => revision));
  const byKey = new Map(parts.map((part) => [`${part.namespace}/${part.key}`, part]));
  return [...byKey.values()].flatMap(({ key, namespace }) => {
    const latest = log.latest(namespace, key);
    const first = firstPartUnder(log, latest, revisions);
    if (latest === undefined || first === undefined) return [];
    const before = log.latest(namespace, key, first.revision - 1);
    const isUnsentDot = (dot: Dot) =>
      dot.revision > (confirmed.get(namespace) ?? 0) && covers(ownVector(log), dot);
    if (before === undefined && first.parents.some(isUnsentDot)) throw compacted();
    const isOwed = before && isUnsent(before) && (before.settled || isWrittenHere(log, before));
    // The hub's copy of a leased key would return without its lease.
    if (!isOwed && before?.lease === undefined) return removal(log, latest);
    // With its old stamp, `before` merges with the hub's edit. A new write would replace that edit.
    return { ...replacement(latest, { ...before, settled: true }), ...lifetimeOf(site, before) };
  });
}

function compacted(): CoxswainError {
  return new CoxswainError(
    'ERR_COMPACTED',
    "discardUnsent: this device's history no longer shows what the transactions of these changes " +
      'have written or replaced in other namespaces. To send the changes instead, grant and ' +
      'replicate their namespace again',
  );
}

/** A version whose lease has ended expires at once. */
function lifetimeOf({ machine }: LocalSite, { lease }: Version): Pick<Write, 'keepMs' | 'lease'> {
  if (lease === undefined) return {};
  return machine.query({ type: 'lease', lease }).lease ? { lease } : { keepMs: 1 };
}
