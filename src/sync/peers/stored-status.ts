// The key `sent NAME` in `.sync`: what a member has last heard from a peer. It lets a device show
// its status after a start without a network, and tells a hub's leader about the devices that call
// other members. `status/status-keeper.ts` decides when it is written.
import type { SiteLog } from '../../versions/index.ts';
import { readMetadata } from '../common/metadata-keys.ts';
import type { PeerSession } from './peer-session.ts';

export interface StoredStatus {
  /** The peer has applied this site's log up to this revision. */
  readonly revision: number;
  readonly lastSyncedAt: number;
  readonly clockOffsetMs: number;
  readonly held: number;
}

const NO_STATUS: StoredStatus = { revision: 0, lastSyncedAt: 0, clockOffsetMs: 0, held: 0 };

export function keyOfStatus(peer: string): string {
  return `sent ${peer}`;
}

export function storedStatus(log: SiteLog, peer: string): StoredStatus {
  return readMetadata<StoredStatus>(log, keyOfStatus(peer)).value ?? NO_STATUS;
}

/**
 * A record from before this member's last contact does not count: the peer may have been restored.
 */
export function acknowledgedBy(log: SiteLog, peer: PeerSession): number {
  const { revision, value = NO_STATUS } = readMetadata<StoredStatus>(log, keyOfStatus(peer.site));
  return Math.max(peer.acknowledged, revision > peer.contactRevision ? value.revision : 0);
}
