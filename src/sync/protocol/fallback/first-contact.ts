// Checks the first header from a peer after this site has started. If the history has been pruned
// since that start, `detectRestore` lacks its hashes, and the records of the starts decide.
import { type SiteLog, siteNameOf } from '../../../versions/index.ts';
import type { LogCursor } from '../formats/checkpoint.ts';
import type { SiteHeader } from '../formats/messages.ts';
import { MAX_SITES, type SyncMetadata } from '../metadata/sync-metadata.ts';
import {
  detectRestore,
  isInLocalHistory,
  ownRevision,
  type RestoreCheck,
} from './detect-restore.ts';
import { reliesOnRuns } from './old-peers.ts';
import {
  contactedPeers,
  type SiteStart,
  startUnseenBy,
  startUnseenByAll,
} from './start-records.ts';

export type ContactCheck =
  | RestoreCheck
  /** A restore is possible. No peer has a user's write after `since`, so an epoch is safe. */
  | { readonly type: 'possible'; readonly since: number }
  /** The same, but the version vector has no room for a precaution. */
  | { readonly type: 'unchecked' };

/** `peers` names all configured peers. As for `detectRestore`, the member must have caught up. */
export function checkFirstContact(
  metadata: SyncMetadata,
  header: SiteHeader,
  peers: readonly string[],
  found: RestoreCheck = detectRestore(metadata.log, header),
): ContactCheck {
  const { log } = metadata;
  const start = startUnseenBy(log, siteNameOf(header.site));
  if (start === undefined || found.type === 'unclear') return found;
  const cursor = header.checkpoint?.cursor;
  if (start.since >= log.floor) {
    if (found.type !== 'restored' || !isLost(log, cursor)) return found;
    // The peer's thinned cursors may be much older than the image. `start.since` may be later than
    // the image, if the user has written before starting the engine.
    return { ...found, since: Math.max(found.since, start.confirmed ?? 0) };
  }
  if (found.type === 'restored') return { ...found, since: Math.max(found.since, start.since) };

  const restored = { type: 'restored', since: start.since } as const;
  const read = cursor?.site === log.site ? cursor.revision : 0;
  if (read >= start.revision && isPruned(log, read)) return restored;
  // A version vector also has what the peer has learned from others, so all contacts count here.
  const isolated = startUnseenByAll(log);
  if (isolated === undefined || isolated.since >= log.floor) return found;
  const known = Math.max(read, ownRevision(log, header.versionVector));
  // If the hash still exists, it has matched: an earlier release has replicated without a record.
  if (known >= isolated.revision) return isPruned(log, known) ? restored : found;

  const isOnlyPeer = new Set([...peers, ...contactedPeers(log)]).size <= 1;
  // A new epoch would keep an absent peer from revealing a restore at an earlier start.
  const others = peers.filter((peer) => peer !== siteNameOf(header.site));
  const awaitsPeer = startsUnseenBy(log, others).some(
    ({ revision }) => revision < isolated.revision,
  );
  if ((isOnlyPeer || awaitsPeer) && known <= isolated.since) return found;
  if (reliesOnRuns(metadata, isolated.since, peers)) return found;
  // Each epoch stays in the version vectors, which mere precautions must not fill.
  const hasRoom = Object.keys(metadata.versionVector()).length < MAX_SITES / 2;
  return hasRoom ? { type: 'possible', since: isolated.since } : { type: 'unchecked' };
}

/** `peer` has revealed a restore. True if any peer may have read the new history by now. */
export function hasForked(log: SiteLog, peer: string, cursor: LogCursor | undefined): boolean {
  const start = startUnseenBy(log, peer);
  // This peer has read the new history itself, and has the lost writes from a third site.
  if (start === undefined && cursor?.site === log.site && !isLost(log, cursor)) return true;
  const hasRead = (other: string) =>
    (startUnseenBy(log, other)?.revision ?? Number.POSITIVE_INFINITY) > (start?.revision ?? 0);
  return [...contactedPeers(log)].some((other) => other !== peer && hasRead(other));
}

/**
 * The user has announced a restore. Returns the revision after which the epoch may have forked, if
 * one peer has been in contact since the last start, and an absent one may have the lost writes.
 */
export function findAnnouncedFork(log: SiteLog, peers: readonly string[]): number | undefined {
  const unseen = startsUnseenBy(log, peers);
  const isLate = startUnseenByAll(log) === undefined && unseen.length > 0;
  return isLate ? Math.min(...unseen.map(({ confirmed = 0 }) => confirmed)) : undefined;
}

/** The first unseen start, for each of these peers that was ever in contact. */
function startsUnseenBy(log: SiteLog, peers: readonly string[]): readonly SiteStart[] {
  const contacted = contactedPeers(log);
  return peers
    .filter((peer) => contacted.has(peer))
    .flatMap((peer) => startUnseenBy(log, peer) ?? []);
}

/** Only a peer whose own cursor is lost has certainly not been in contact since the restore. */
export function isLost(log: SiteLog, cursor: LogCursor | undefined): boolean {
  return cursor?.site === log.site && !isInLocalHistory(log, cursor);
}

function isPruned(log: SiteLog, revision: number): boolean {
  return log.markAt(revision) === undefined;
}
