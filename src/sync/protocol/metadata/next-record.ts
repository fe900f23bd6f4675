// The record that a site stores with a batch from a peer.
import { type HashedVector, joinHashedVectors } from '../formats/hashed-vector.ts';
import type { VersionBatch } from '../formats/messages.ts';
import { addToCursorHistory, type SyncPeerRecord } from '../formats/peer-record.ts';
import type { SyncMetadata } from './sync-metadata.ts';

interface RecordedPeer {
  readonly site: string;
  readonly committed: { readonly record: SyncPeerRecord; readonly revision: number } | undefined;
}

export function nextRecord(
  metadata: SyncMetadata,
  peer: RecordedPeer,
  { after, grantedAt, heads, historyHashes, next, readOnly, versionVector = {} }: VersionBatch,
): SyncPeerRecord {
  const { committed } = peer;
  const isLagging = committed !== undefined && committed.revision > metadata.log.revision;
  const { record: before, revision } = isLagging ? committed : metadata.recordOf(peer.site);
  const isSameSet = before !== undefined && metadata.isSameSet(before.namespaces);
  const earlier: HashedVector = isSameSet ? before : { versionVector: {} };
  const { site } = next.cursor;
  const head = heads?.[site]?.head;
  const last = before?.origin?.site === site ? before.origin : undefined;
  const since = last?.since ?? (revision || metadata.log.revision);
  // The members of the peer may be unequally far.
  const origin =
    head === undefined
      ? after === next && last
      : { site, revision: Math.max(head, last?.revision ?? 0), since };
  return {
    checkpoint: next,
    ...joinHashedVectors(earlier, { versionVector, historyHashes }),
    // A device sends no vector, and its hub may have very many namespaces.
    namespaces: grantedAt === undefined || isSameSet ? metadata.namespaces : [],
    cursorHistory: addToCursorHistory(before?.cursorHistory ?? [], next.cursor),
    ...(origin && { origin }),
    ...(readOnly && { readOnly }),
  };
}
