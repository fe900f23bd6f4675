// How far a peer has applied this site's deletions in one namespace. The peer's cursor alone would
// not tell: it also passes the namespaces that the two sites do not share at present.
import { isGranted } from '../../lib/grants.ts';
import type { SyncMetadata } from '../protocol/index.ts';
import type { PeerSession } from './peer-session.ts';
import { acknowledgedBy, confirmedBy, storedStatus } from './stored-status.ts';

/** A revision of this site. Infinity if the peer has never had the namespace. */
export function deletionsAppliedBy(
  metadata: SyncMetadata,
  peer: PeerSession,
  namespace: string,
): number {
  const acknowledged = acknowledgedBy(metadata.log, peer);
  const { device } = peer;
  if (device !== undefined) {
    const isGrantedNow = isGranted(device.grants, 'read', namespace);
    if (!device.wasGranted(namespace)) return isGrantedNow ? acknowledged : Infinity;
    return isGrantedNow && acknowledged >= device.grantedAt ? acknowledged : 0;
  }
  const confirmed = confirmedBy(metadata, peer);
  const own = confirmed.get(namespace);
  // A peer that has confirmed nothing yet may have the keys from a third site.
  const mayHave = confirmed.size === 0 && metadata.namespaces.includes(namespace);
  if (own === undefined) return mayHave ? acknowledged : Infinity;
  const cursor = peer.confirmed
    ? peer.acknowledged
    : storedStatus(metadata.log, peer.site).revision;
  // A device owes its hub only its own changes.
  const isHub = metadata.recordOf(peer.site).record?.readOnly !== undefined;
  return own >= cursor || (isHub && peer.lacksNothingIn(namespace)) ? acknowledged : own;
}
