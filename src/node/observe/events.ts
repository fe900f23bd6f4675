// The events of a node. They are emitted at the end of a turn, when everything is as they say.
import type { MemberId, Membership } from '../../contracts/index.ts';
import type { CoxswainError } from '../../errors.ts';
import type { Role } from '../../raft/index.ts';

/**
 * The role of this member has changed.
 *
 * @category Status and events
 */
export interface RoleEvent {
  readonly role: Role;
  readonly term: number;
}

/**
 * The leader has changed, or is no longer known.
 *
 * @category Status and events
 */
export interface LeaderEvent {
  /** Undefined while no leader is known. */
  readonly leader: MemberId | undefined;
  readonly term: number;
  /**
   * How long this member had not heard from a leader when the event occurred, in ms. When a leader
   * is lost, its silence began that long ago. When one is found, that is the whole time without a
   * leader. Undefined on a member that has not heard from any since it was opened.
   */
  readonly silentMs: number | undefined;
}

/**
 * The commit index has advanced.
 *
 * @category Status and events
 */
export interface CommittedEvent {
  readonly index: number;
}

/**
 * This member has taken or received a snapshot.
 *
 * @category Status and events
 */
export interface SnapshotEvent {
  /** Index and term of the last entry that it holds. */
  readonly index: number;
  readonly term: number;
  /** Length of the snapshot. For an incremental one, the length of the new part. */
  readonly bytes: number;
  /** Whether this member took the snapshot or received it from the leader. */
  readonly origin: 'taken' | 'received';
}

/**
 * A part of this process has stalled for longer than `options.stall` allows.
 *
 * @category Status and events
 */
export interface StallEvent {
  /** A write to the log store, the state machine while entries wait, or the event loop. */
  readonly what: 'store' | 'apply' | 'loop';
  /** How long the stall has lasted so far, in ms; its whole length once it has ended. */
  readonly forMs: number;
  /**
   * Each stall is reported once while it lasts, with false, and once when it is over, with true. A
   * stall of the event loop can only be reported when it is over.
   */
  readonly ended: boolean;
}

/**
 * State machines that should be equal are not. Every member that learns of it emits this event.
 *
 * @category Status and events
 */
export interface DivergenceEvent {
  /** The last index at which all states are known to be equal, and one at which they differed. */
  readonly lastEqual: number;
  readonly firstUnequal: number;
  /** Members that differ from a majority of voters; empty when no majority has the same state. */
  readonly members: readonly MemberId[];
  /** True when this member differs. It answers no reads until a snapshot has repaired it. */
  readonly isSelf: boolean;
  /** The digests at `firstUnequal`, of this member and of a majority; undefined when not known. */
  readonly digest: string | undefined;
  readonly expected: string | undefined;
  /** The digest of each member at `firstUnequal`, by member id, as far as this member has heard. */
  readonly digests?: Readonly<Record<MemberId, string>>;
  /** True once, when this member is repaired and answers reads again. */
  readonly repaired: boolean;
}

/**
 * The events that a `RaftNode` emits.
 *
 * @category Status and events
 */
export interface NodeEvents {
  /** The role or the term of this member has changed. */
  role: (event: RoleEvent) => void;
  /** Another leader is known, or none any more. */
  leader: (event: LeaderEvent) => void;
  /** A membership change has become active on this member, or was committed. */
  members: (event: Membership) => void;
  /** The commit index has risen. Emitted at most once per turn of the event loop. */
  committed: (event: CommittedEvent) => void;
  /** A newer snapshot is durable on this member. */
  snapshot: (event: SnapshotEvent) => void;
  /**
   * A stall was noticed or is over. A leader that stalls transfers leadership, if another voter can
   * lead.
   */
  stall: (event: StallEvent) => void;
  /**
   * State machines differ, or the one of this member was repaired. If no majority has the same
   * state, all members stop with ERR_DIVERGED.
   */
  divergence: (event: DivergenceEvent) => void;
  /** An error has stopped the node. Its storage and its transport are being closed. */
  fault: (error: CoxswainError) => void;
  /** The node is closed, with its storage and transport. This is the last event. */
  closed: () => void;
}
