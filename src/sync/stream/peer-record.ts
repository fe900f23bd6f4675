// What a site stores about each peer: its place in the peer's log, and which writes the peer knew
// there. The record is a key like any other, in the namespace `.sync`, so its own history shows
// what was known at an earlier revision.
import { decodeUtf8 } from '../../lib/encodings.ts';
import { canonicalBytes, type JsonValue } from '../../versions/index.ts';
import { type Checkpoint, type Cursor, isSameCursor } from './checkpoint.ts';
import type { Knowledge } from './knowledge.ts';

/** The namespace of all bookkeeping. It is never replicated. */
export const METADATA_NAMESPACE = '.sync';
const PEER = 'from ';
const MAX_MARKS = 64;

export interface PeerRecord extends Knowledge {
  readonly place: Checkpoint;
  /** Vectors only mean something between sites that replicate the same namespaces. */
  readonly namespaces: readonly string[];
  /** Earlier cursors, the latest first. The further back, the fewer there are. */
  readonly marks: readonly Cursor[];
}

export function keyOfPeer(site: string): string {
  return PEER + site;
}

/** The name of the peer, if the key is that of a record about one. */
export function peerOfKey(key: string): string | undefined {
  return key.startsWith(PEER) ? key.slice(PEER.length) : undefined;
}

export const FIRST_PEER_KEY: string = PEER;

export function encodeRecord(record: PeerRecord): Uint8Array {
  return canonicalBytes({ format: 1, ...record } as unknown as JsonValue);
}

export function decodeRecord(content: Uint8Array): PeerRecord {
  return JSON.parse(decodeUtf8(content)) as PeerRecord;
}

/**
 * Adds a cursor to earlier ones, and keeps fewer the further back they are: for each power of two
 * the oldest, and the last one of each epoch. So a site that lost its last writes finds a place
 * that it recognises not much before the loss, however long ago that was.
 */
export function addMark(marks: readonly Cursor[], next: Cursor): readonly Cursor[] {
  const older = marks.filter((mark) => !isSameCursor(mark, next) && mark.revision <= next.revision);
  const kept = older.filter((mark, at) => {
    const after = older[at + 1];
    const isLastOfEpoch = (older[at - 1] ?? next).site !== mark.site;
    const isOldest = after === undefined || powerOf(next, after) > powerOf(next, mark);
    return isLastOfEpoch || isOldest;
  });
  return [next, ...kept].slice(0, MAX_MARKS);
}

function powerOf(next: Cursor, { revision }: Cursor): number {
  return Math.floor(Math.log2(next.revision - revision + 1));
}
