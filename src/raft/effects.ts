// Everything that the core can ask the driver to do. Effects carry indexes and not entries: the
// driver has the bytes.
//
// Order is data. Every write has a number, and a message says which write it must wait for. So
// nobody has to remember that a vote may leave only once it is durable, and the disk and the
// network can work at the same time. The list of effects is one buffer, valid until the next call
// of `step`.

import type { Configuration, ConfigurationAt } from './configuration.ts';
import type { LogPosition } from './log.ts';
import type { MemberId } from './member-id.ts';
import type { Message } from './messages.ts';
import type { SnapshotHead } from './snapshots.ts';

/** The role of a member. */
export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/**
 * What must be durable besides the log (fig. 2): term, vote, and a hint how far the log is
 * committed.
 *
 * @category Storage
 */
export interface HardState {
  readonly term: number;
  readonly votedFor: MemberId | undefined;
  readonly commit: number;
}

/**
 * What a member knows about the stores of the others (recognition.ts). It is written with the hard
 * state when it has changed.
 */
export interface KnownMembers {
  /** False for a first member of a new cluster until the others have recognised its store. */
  readonly admitted: boolean;
  /** The store numbers of those members for which no configuration has one. */
  readonly pins: ReadonlyMap<MemberId, number>;
}

/**
 * The leader adds entries [from, until) to its log, with this term and time stamp.
 *
 * - `proposed`: the commands of the `propose` event, in order.
 * - `noop`: one empty entry, with which each leader begins.
 * - `members`: one entry with `config`, which is undefined for the other kinds.
 */
export interface AppendEntries {
  readonly type: 'append';
  readonly kind: 'proposed' | 'noop' | 'members';
  readonly config: Configuration | undefined;
  readonly from: number;
  readonly until: number;
  readonly term: number;
  readonly timeMs: number;
}

/** A follower adds entries [from, until) of the append that it has just received to its log. */
export interface AcceptEntries {
  readonly type: 'accept';
  readonly from: number;
  readonly until: number;
}

/**
 * Make all of this durable, atomically and in this order: the hard state, the reset, the
 * truncation, the entries [from, until) as they are now, the compaction.
 *
 * Writes are numbered from 1 and complete in order. The driver may merge writes that wait. The
 * event `written` answers each, with the same number and last position.
 */
export interface WriteEffect {
  readonly type: 'write';
  readonly write: number;
  readonly hardState: HardState;
  /** Undefined when it has not changed. */
  readonly known: KnownMembers | undefined;
  /** Empty the log: the next entry follows this position. Undefined when the log stays. */
  readonly reset: LogPosition | undefined;
  /** Remove the entries from this index on; 0 when none are removed. */
  readonly truncateFrom: number;
  readonly from: number;
  readonly until: number;
  /** Entries up to this index are no longer needed; 0 when all still are. */
  readonly compactTo: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

/**
 * Send the message once write `after` is durable; 0 means now. An append takes its entries as they
 * are at the moment of this effect.
 */
export interface Send {
  readonly type: 'send';
  readonly to: MemberId;
  readonly message: Message;
  readonly after: number;
}

/**
 * Apply the entries up to `upTo`, in order. They are committed, and durable on this member: a state
 * machine is never ahead of its own log. That costs a wait for the local disk, which the round trip
 * to the followers mostly covers.
 */
export interface Apply {
  readonly type: 'apply';
  readonly upTo: number;
}

/**
 * Take a snapshot of the state machine as soon as no entry is being applied, and make it durable.
 * The event `snapshot-taken` answers.
 */
export interface TakeSnapshotNow {
  readonly type: 'take-snapshot';
  /** It may be incremental, and build on the snapshot of this name. Undefined: it is whole. */
  readonly after?: string;
  /** It may be shallow. */
  readonly isShallow?: true;
}

/**
 * Prepare to receive this snapshot, and drop any other that has arrived in part. The event
 * `snapshot-progress` answers, with the number of bytes that an earlier attempt has already stored.
 */
export interface ReceiveSnapshot {
  readonly type: 'receive-snapshot';
  readonly head: SnapshotHead;
}

/**
 * Store the bytes [from, until) of the snapshot: the chunk that has just been received. The event
 * `snapshot-progress` answers.
 */
export interface StoreChunk {
  readonly type: 'store-chunk';
  readonly id: string;
  readonly from: number;
  readonly until: number;
}

/**
 * All bytes of the snapshot are stored: check it, and make it durable. The event
 * `snapshot-received` or `snapshot-refused` answers.
 */
export interface KeepSnapshot {
  readonly type: 'keep-snapshot';
  readonly id: string;
}

/** Delete every snapshot that is not in `keep`. */
export interface PruneSnapshots {
  readonly type: 'prune-snapshots';
  readonly keep: readonly string[];
}

/**
 * Restore the state machine, the sessions and everything else that entries create from this
 * snapshot. The entries up to there are not applied any more; those after it follow with the next
 * `apply`. The event `restored` answers.
 */
export interface Restore {
  readonly type: 'restore';
  readonly head: SnapshotHead;
  /**
   * The state machine has to be restored even if it has already applied as much: it is not to be
   * trusted.
   */
  readonly isRepair: boolean;
}

/** The role, the term or the known leader has changed. At most one for each step, at its end. */
export interface RoleChange {
  readonly type: 'role';
  readonly role: Role;
  readonly term: number;
  readonly leader: MemberId | undefined;
}

/**
 * Another configuration is active, or the active one is now committed. At most one for each step.
 */
export interface MembersChanged {
  readonly type: 'members';
  /**
   * The first one is committed, and the last one is active. They are one and the same unless a
   * change is in progress.
   */
  readonly configs: readonly ConfigurationAt[];
}

/** The reads up to number `upTo` may run as soon as the state machine has applied entry `index`. */
export interface ReadIndex {
  readonly type: 'read-index';
  readonly upTo: number;
  readonly index: number;
}

/** The effects that concern snapshots. */
export type SnapshotEffect =
  Restore | TakeSnapshotNow | ReceiveSnapshot | StoreChunk | KeepSnapshot | PruneSnapshots;

/** An action that `step` requests from its driver, such as a write or a message. */
export type Effect =
  | AppendEntries
  | AcceptEntries
  | WriteEffect
  | Send
  | Apply
  | SnapshotEffect
  | ReadIndex
  | MembersChanged
  | RoleChange;
