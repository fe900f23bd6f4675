// The record that a site stores for each peer: its checkpoint in the peer's log, and the peer's
// version vector at that checkpoint. The record is an ordinary key in the namespace `.sync`, so its
// own history shows what the site knew at an earlier revision.
import { decodeUtf8 } from '../../../lib/encodings.ts';
import type { Dot, JsonValue } from '../../../versions/index.ts';
import { canonicalBytes } from '../../../versions/internal.ts';
import {
  type Checkpoint,
  isSameCursor,
  type LogCursor,
  type LoserScan,
  withRescan,
} from './checkpoint.ts';
import type { HashedVector } from './hashed-vector.ts';
import { fromStoredRecord, toStoredRecord } from './wire-names.ts';

/** The namespace for replication metadata. It is never replicated. */
export const METADATA_NAMESPACE = '.sync';
const PEER = 'from ';
const MAX_CURSORS = 64;
const MAX_OVERSHOOT = 4;
const ALL_LOSERS: LoserScan = { namespace: '', afterKey: '', since: 0 };

/** The circumstances under which a checkpoint was reached. If they change, a scan follows. */
export interface CheckpointBasis {
  /** How many forks this site had heard of. Absent for 0. */
  readonly forks?: number;
  /** Missing if the peer or this site ran release 0.6 or older. */
  readonly hasLines?: true;
  /** Missing if the peer or this site ran release 0.8 or older, and so sent no losers. */
  readonly hasLosers?: true;
  /** The namespaces whose losers from before that upgrade a device has not been able to send. */
  readonly owesLosers?: readonly string[];
  /** The revision of a device's grants. */
  readonly grantedAt?: number;
  /** The namespaces in which those grants have let the cursor skip the device's writes. */
  readonly skipped?: readonly string[];
}

/** The end of the peer's log when it sent its last batch. */
interface BatchOrigin extends Dot {
  /** All batches that this site has stored after this revision came from the same epoch. */
  readonly since: number;
}

export interface SyncPeerRecord extends HashedVector, CheckpointBasis {
  readonly checkpoint: Checkpoint;
  /** Version vectors are only comparable between sites that replicate the same namespaces. */
  readonly namespaces: readonly string[];
  /** Earlier cursors, latest first, exponentially thinned out. */
  readonly cursorHistory: readonly LogCursor[];
  readonly origin?: BatchOrigin;
  /** Set if the peer is this site's hub. See `VersionBatch.readOnly`. */
  readonly readOnly?: readonly string[];
}

/** The checkpoint to continue from under the circumstances `now`. */
export function checkpointOf(
  reached: (CheckpointBasis & { readonly checkpoint: Checkpoint }) | undefined,
  now: CheckpointBasis,
  device?: { mayWrite(namespace: string): boolean },
): Checkpoint | undefined {
  if (reached === undefined) return undefined;
  const { forks = 0, grantedAt, hasLines, hasLosers, skipped = [] } = reached;
  const { losers, ...checkpoint } = reached.checkpoint;
  // A checkpoint from before the news of a fork has copied no namespace.
  if (forks < (now.forks ?? 0)) return { cursor: checkpoint.cursor, namespaces: [] };
  // Release 0.6 has sent no knowledge, and may have left deleted keys behind.
  const isUpgraded = now.hasLines === true && hasLines !== true;
  const isValid = !isUpgraded && grantedAt === now.grantedAt;
  const gaps = isValid ? [] : skipped.filter((namespace) => device?.mayWrite(namespace) ?? true);
  // The cursor may have passed losers that were not sent, or that the grants did not let in.
  const pending = hasLosers ? losersWith(reached.checkpoint, gaps) : ALL_LOSERS;
  const owed = now.hasLosers && pending && { losers: pending };
  if (isValid) return losers || owed ? { ...checkpoint, ...owed } : reached.checkpoint;
  const { isRescan, ...scanning } = withRescan(checkpoint);
  return { ...scanning, ...(isRescan && gaps.length === 0 && { isRescan }), ...owed };
}

/** Asks for the records of `gaps` too, and for no others: this site may have erased those. */
function losersWith(
  { cursor, losers }: Checkpoint,
  gaps: readonly string[],
): LoserScan | undefined {
  if (gaps.length === 0) return losers;
  const whole = [...new Set([...(losers?.whole ?? []), ...gaps])].sort();
  return { ...ALL_LOSERS, since: losers?.since ?? cursor.revision, whole };
}

export function keyOfPeer(site: string): string {
  return PEER + site;
}

/** Returns the peer's name if the key is that of a peer record. */
export function peerOfKey(key: string): string | undefined {
  return key.startsWith(PEER) ? key.slice(PEER.length) : undefined;
}

export const FIRST_PEER_KEY: string = PEER;

export function encodeRecord(record: SyncPeerRecord): Uint8Array {
  return canonicalBytes(toStoredRecord({ format: 1, ...record }) as JsonValue);
}

export function decodeRecord(content: Uint8Array): SyncPeerRecord {
  return fromStoredRecord(JSON.parse(decodeUtf8(content))) as SyncPeerRecord;
}

/**
 * Adds a cursor to the history and thins it out. For each cursor that is dropped, an older one
 * stays that is at most `MAX_OVERSHOOT` times as far back. The last cursor of each epoch stays too.
 * A site that has lost its latest writes therefore finds a common cursor shortly before the loss,
 * however long ago that was.
 */
export function addToCursorHistory(
  history: readonly LogCursor[],
  next: LogCursor,
): readonly LogCursor[] {
  const older = history.filter(
    (cursor) => !isSameCursor(cursor, next) && cursor.revision <= next.revision,
  );
  const distanceOf = ({ revision }: LogCursor): number => next.revision - revision;
  const kept = [next];
  for (const [at, cursor] of older.entries()) {
    const after = older[at + 1];
    const isLastOfEpoch = (older[at - 1] ?? next).site !== cursor.site;
    // Without this cursor, `after` stands in for every revision before the last cursor kept.
    const reach = MAX_OVERSHOOT * (distanceOf(kept.at(-1) ?? next) + 1);
    if (isLastOfEpoch || after === undefined || distanceOf(after) > reach) kept.push(cursor);
  }
  return kept.slice(0, MAX_CURSORS);
}
