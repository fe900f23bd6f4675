// Snapshots (§7): what the core knows about them, which is where each of them is in the log. Their
// contents are the driver's. When one is taken, and how much of the log is kept, is in
// snapshot-keeping.ts. How one is sent is in snapshot-sending.ts, and how it is received in
// snapshot-receiving.ts.
//
// Each snapshot has a unique name, and each attempt to send one has a stream number. So no chunk of
// another snapshot, and no answer to an earlier attempt, can be taken for one of this. The driver
// also chains the checksums of the blocks, starting with the name.

import type { ConfigurationAt } from './configuration.ts';
import type { LogPosition } from './log.ts';

/**
 * A follower that was not heard for that many longest election timeouts is sent no snapshot, and no
 * log is kept for it.
 */
export const AWAY_TIMEOUTS = 10;

/** Where a snapshot is in the log, and what it says beside the state of the machine. */
export interface SnapshotHead extends LogPosition {
  /** Its name. No other snapshot, of any member, has the same. */
  readonly id: string;
  /** Log time at that entry. */
  readonly timeMs: number;
  /** The active configuration at that entry. */
  readonly config: ConfigurationAt;
  /** Its length in bytes. */
  readonly bytes: number;
  /** Exists if the snapshot is incremental: it has only the changes since the one before it. */
  readonly chain?: SnapshotChain;
  /** True if it lacks the state of the machine, which has made that state durable by itself. */
  readonly isShallow?: true;
}

/** An incremental snapshot together with all parts before it. */
export interface SnapshotChain {
  /** The first part, which is a whole snapshot. */
  readonly base: Pick<SnapshotHead, 'bytes' | 'id' | 'index'>;
  /** The number of parts, including the base. */
  readonly parts: number;
  /** The length of all parts after the base. */
  readonly changedBytes: number;
}

/** The whole snapshot that a snapshot is, or builds on. */
export function baseOf(head: SnapshotHead | undefined): SnapshotChain['base'] | undefined {
  return head?.isShallow ? undefined : (head?.chain?.base ?? head);
}

/** Only a whole snapshot can leave its member. */
export function isWholeSnapshot({ chain, isShallow }: SnapshotHead): boolean {
  return chain === undefined && isShallow === undefined;
}

/**
 * When snapshots are taken, how much of the log is kept beside them, and how fast they are sent.
 */
export interface SnapshotOptions {
  /**
   * A new snapshot is taken when this many entries, or this many bytes, were applied since the last
   * one.
   */
  readonly everyEntries: number;
  readonly everyBytes: number;
  /** But not before those bytes are this many times as many as the last snapshot has. */
  readonly expansionFactor: number;
  /** The most parts in a chain of incremental snapshots. Default 1: all snapshots are whole. */
  readonly maxParts?: number;
  /** True if snapshots are shallow, unless somebody needs a whole one. */
  readonly isShallow?: boolean;
  /**
   * The number of entries before the latest snapshot that are kept, for followers that are a little
   * behind.
   */
  readonly keepEntries: number;
  /** The most bytes that those entries may take. Default: no limit. */
  readonly maxKeptBytes?: number;
  /**
   * More entries are kept while they are shorter than the snapshot, up to this many bytes.
   * Default 0.
   */
  readonly keepBytes?: number;
  /**
   * The snapshot with which an empty follower begins: the `latest` one if any exists, or a `fresh`
   * one that is taken for it. Default: it gets the log while that is complete.
   */
  readonly forEmptyFollowers?: 'latest' | 'fresh';
  /** True: a follower gets no entries that the snapshot at this member's start had covered. */
  readonly skipsEarlierRuns?: boolean;
  /** The most bytes of the log that are kept for followers that are being sent a snapshot. */
  readonly maxHeldBytes: number;
  readonly chunkBytes: number;
  /** The number of chunks that may be on their way to one follower. */
  readonly maxInflightChunks: number;
  /** More chunks may be on their way, up to this length, if both sides allow that. Default 0. */
  readonly maxInflightBytes?: number | undefined;
  /** The rate to all followers together. */
  readonly maxBytesPerSec: number;
}

const NEVER = Number.MAX_SAFE_INTEGER;

/** Options with which no snapshot is ever taken. */
export const NO_SNAPSHOTS: SnapshotOptions = {
  everyEntries: NEVER,
  everyBytes: NEVER,
  expansionFactor: 0,
  keepEntries: 0,
  maxHeldBytes: NEVER,
  chunkBytes: 1 << 18,
  maxInflightChunks: 4,
  maxBytesPerSec: Number.POSITIVE_INFINITY,
};

/** The state of taking, sending and receiving snapshots. */
export interface Snapshots {
  /** The latest snapshot that is complete and durable on this member. */
  latest: SnapshotHead | undefined;
  /** A snapshot is being taken. */
  taking: boolean;
  /** Somebody needs a snapshot that covers at least this index; 0 for nobody. */
  wanted: number;
  /** Somebody needs a whole snapshot that covers at least this index; 0 for nobody. */
  wantedWhole: number;
  /** The last snapshot is whole only because the state machine declined to give its changes. */
  isDeclined: boolean;
  /** True from an attempt that the state machine or a full disk has put off until one succeeds. */
  isDeferred?: boolean;
  /** The index of the latest snapshot when this member started. */
  readonly startIndex?: number;
  /**
   * The name of a snapshot that arrived damaged on another member. The next snapshot replaces it,
   * even if it is no newer.
   */
  distrusted: string | undefined;
  /**
   * The state machine itself has everything up to here on disk; Infinity when it stores nothing.
   */
  machineDurable: number;
  /** See `SnapshotReleased`. */
  archivedUpTo?: number;
  /** The snapshot that is being received. */
  incoming: Incoming | undefined;
  /** The snapshot that replaces the log and the state machine as soon as that write is durable. */
  installing: { readonly head: SnapshotHead; readonly write: number } | undefined;
  /** The snapshot from which the state machine is being restored. */
  restoring: SnapshotHead | undefined;
  /**
   * The state machine has diverged, and needs a snapshot that covers at least this index; 0 when it
   * has not.
   */
  repairFrom: number;
}

/** A snapshot of which a part has arrived. */
export interface Incoming {
  readonly head: SnapshotHead;
  /** The term of the leader that sends it, and the stream number. */
  term: number;
  stream: number;
  /**
   * The number of bytes that were passed to the driver; undefined until the driver has said what it
   * has from an earlier attempt.
   */
  taken: number | undefined;
  /** The number of bytes that are stored. */
  stored: number;
  /** The number of chunks that are being stored. */
  storing: number;
  /** The latest question of the sender. */
  ask: number;
  /** All bytes are stored, and the snapshot is being checked and made durable. */
  isWhole: boolean;
}

/** A snapshot that is being sent to one follower. */
export interface Sending {
  readonly head: SnapshotHead;
  /** The number of bytes that the follower has stored, as far as it has said. */
  stored: number;
  /** The offset of the next byte to send. */
  next: number;
  /**
   * The number of the latest question, and of the latest one that was answered. No bytes are sent
   * while they differ.
   */
  asked: number;
  answered: number;
  /** `stored` as it was at the last heartbeat that was answered. */
  storedBefore: number;
  /**
   * How many chunks may be on their way at a time, on a connection that loses some of them;
   * Infinity while all arrive.
   */
  window: number;
  /** What the follower has said in `SnapshotAck.roomBytes`. Members of 0.6.0 say nothing. */
  roomBytes?: number;
}

/**
 * What a restart finds. The state machine is restored from the latest snapshot before anything
 * else.
 */
export function createSnapshots(stored: {
  readonly snapshot: SnapshotHead | undefined;
  readonly applied: number;
  readonly repairFrom: number;
}): Snapshots {
  const { snapshot: latest } = stored;
  const isAhead = latest !== undefined && stored.applied < latest.index;
  return {
    latest,
    taking: false,
    wanted: 0,
    wantedWhole: 0,
    isDeclined: false,
    isDeferred: false,
    startIndex: latest?.index ?? 0,
    distrusted: undefined,
    machineDurable: Number.POSITIVE_INFINITY,
    incoming: undefined,
    restoring: undefined,
    repairFrom: stored.repairFrom,
    installing: isAhead ? { head: latest, write: 0 } : undefined,
  };
}
