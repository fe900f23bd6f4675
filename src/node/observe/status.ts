// What `status()` returns.
import type { MemberId } from '../../contracts/index.ts';
import { incarnationText } from '../../formats/index.ts';
import type { ProgressMode, RaftState, Role, SnapshotHead } from '../../raft/index.ts';
import { incarnationOf, isPassive, membersOf } from '../../raft/index.ts';

/**
 * The role, term and log positions of a member at one moment.
 *
 * @category Status and events
 */
export interface NodeStatus {
  readonly id: MemberId;
  /**
   * The id of the cluster: 16 hex digits, the same on every member. A cluster that was recovered
   * has another one. On a member that has not joined its cluster yet, the last 8 digits are zeros.
   */
  readonly cluster: string;
  /** False once the node was closed or an error has stopped it. It then shows as a follower. */
  readonly running: boolean;
  readonly role: Role;
  readonly term: number;
  /** Undefined while no leader is known. */
  readonly leader: MemberId | undefined;
  /** The shortest and the longest time without news from a leader before this member campaigns. */
  readonly electionTimeoutMs: readonly [min: number, max: number];
  /** Index of the last entry in the log, and of the last one durable here. */
  readonly last: number;
  readonly durable: number;
  readonly commit: number;
  /** The log begins after this entry; earlier ones are in a snapshot. 0 while it is complete. */
  readonly base: number;
  /**
   * The terms of the entries in the log: the latest 16 runs of equal terms, in ascending order. Two
   * members have the same entries up to the last index at which both have the same term.
   */
  readonly terms: readonly TermStatus[];
  /** The latest snapshot that is durable on this member. */
  readonly snapshot: SnapshotStatus | undefined;
  /** A snapshot that is being received, because the leader's log no longer has the entries. */
  readonly receiving: TransferStatus | undefined;
  /** Index of the last entry that the state machine has applied. */
  readonly applied: number;
  readonly voters: readonly MemberId[];
  readonly learners: readonly MemberId[];
  /** False on a first member of a new cluster until it has met enough of the others. */
  readonly admitted: boolean;
  /** True while its store is new to the cluster, until the leader adds it with `changeMembers`. */
  readonly waitsToBeAdded: boolean;
  /** The other members as the leader sees them; empty on members that do not lead. */
  readonly followers: readonly FollowerStatus[];
  /** The version that the state machine follows at `applied`. */
  readonly machineVersion: number;
  /**
   * Set while this member's state machine has a newer version than the active one. `pending`: it
   * becomes active once all members are running. `blocked`: a member runs older code.
   */
  readonly machineUpgrade?: 'pending' | 'blocked' | undefined;
  /**
   * True when the state machine differs from the others. No reads are answered until its repair.
   */
  readonly diverged: boolean;
  /** Proposals that wait to enter the log, here or on the leader: a count. */
  readonly waiting: number;
  /** Open sessions at `applied`: a count. */
  readonly sessions: number;
  /** Reads that wait for the leader or for the state machine: a count. */
  readonly waitingReads: number;
  /** Frames from peers that could not be decoded and were dropped: a count. */
  readonly badFrames: number;
  /** Frames dropped because their sender has been restarted since: a count. */
  readonly staleFrames: number;
}

/**
 * Entries in a row that have the same term.
 *
 * @category Status and events
 */
export interface TermStatus {
  /** Index of the first one. The run ends where the next one begins, or with the log. */
  readonly from: number;
  readonly term: number;
}

/**
 * The position and size of a snapshot.
 *
 * @category Status and events
 */
export interface SnapshotStatus {
  /** Index and term of the last entry that it holds. */
  readonly index: number;
  readonly term: number;
  /** Length of the snapshot. For an incremental one, the length of its last part. */
  readonly bytes: number;
}

/**
 * A snapshot that a leader is sending to a follower.
 *
 * @category Status and events
 */
export interface TransferStatus extends SnapshotStatus {
  /** Bytes of it that the receiver has stored. */
  readonly stored: number;
}

/**
 * The replication progress of a follower, as the leader sees it.
 *
 * @category Status and events
 */
export interface FollowerStatus {
  readonly id: MemberId;
  readonly mode: ProgressMode;
  /** Index up to which the follower has made the leader's log durable. */
  readonly match: number;
  /**
   * False until the follower has told this leader how far its log agrees. Until then `match` is 0,
   * whatever the follower has.
   */
  readonly isMatchKnown: boolean;
  /** Time since the leader last heard from it, in ms. */
  readonly silentMs: number;
  /** The snapshot that the leader is sending it, if any. */
  readonly snapshot: TransferStatus | undefined;
  /** How far its wall clock is ahead of the leader's, in ms; 0 while that is unknown. */
  readonly clockOffsetMs: number;
  /**
   * True when another store answers under its id, because the old one was emptied. Such a member
   * does not count until it is removed and added again.
   */
  readonly stranger: boolean;
  /** The store that belongs to its id, as 14 hex digits. Absent until the leader knows it. */
  readonly incarnation?: string;
}

/** The part of a status that does not come from the core. */
export interface StatusParts
  extends Pick<
    NodeStatus,
    | 'cluster'
    | 'running'
    | 'applied'
    | 'machineVersion'
    | 'machineUpgrade'
    | 'waiting'
    | 'sessions'
    | 'waitingReads'
    | 'badFrames'
    | 'staleFrames'
  > {
  readonly nowMs: number;
}

/** Runs of terms that a status shows: a count. */
const MAX_RUNS = 16;

/** `own` is the incarnation of this member's store, which a first member does not pin. */
export function storesOf(state: RaftState, own: number): ReadonlyMap<MemberId, string | undefined> {
  const entries = membersOf(state.config).map((id) => {
    const store = incarnationOf(state, id) ?? (id === state.id ? own : undefined);
    return [id, store === undefined ? undefined : incarnationText(store)] as const;
  });
  return new Map(entries);
}

export function statusOf(state: RaftState, more: StatusParts): NodeStatus {
  const { running } = more;
  const followers: FollowerStatus[] = [];
  for (const [id, progress] of (running ? state.leading?.progress : undefined) ?? []) {
    const { match, mode, sending, stranger, wallOffsetMs: clockOffsetMs } = progress;
    const snapshot = transferOf(sending?.head, sending?.stored);
    const silentMs = Math.max(0, more.nowMs - progress.contactMs);
    const isMatchKnown = match > 0 || mode !== 'probe';
    const place = { id, mode, match, isMatchKnown };
    const incarnation = incarnationOf(state, id);
    const store = incarnation === undefined ? {} : { incarnation: incarnationText(incarnation) };
    followers.push({ ...place, ...store, snapshot, silentMs, clockOffsetMs, stranger });
  }
  const { commit, config, id, log, options, snapshots, term } = state;
  const { incoming, latest } = snapshots;
  return {
    id,
    cluster: more.cluster,
    running,
    ...standingOf(state, running),
    electionTimeoutMs: [options.electionMinMs, options.electionMaxMs],
    term,
    last: log.last,
    durable: log.durable,
    commit,
    base: log.base.index,
    terms: log.runs.slice(-MAX_RUNS).map((run) => ({ from: run.from, term: run.term })),
    snapshot: latest && positionOf(latest),
    receiving: transferOf(incoming?.head, incoming?.stored),
    applied: more.applied,
    voters: config.voters,
    learners: config.learners,
    admitted: state.recognition.admitted,
    waitsToBeAdded: isPassive(state),
    followers,
    machineVersion: more.machineVersion,
    ...(more.machineUpgrade && { machineUpgrade: more.machineUpgrade }),
    diverged: snapshots.repairFrom > 0,
    waiting: more.waiting,
    sessions: more.sessions,
    waitingReads: more.waitingReads,
    badFrames: more.badFrames,
    staleFrames: more.staleFrames,
  };
}

/** The core does not learn that the node has ended, so it may still believe that it leads. */
export function standingOf(
  { leader, role }: Pick<RaftState, 'leader' | 'role'>,
  running: boolean,
): Pick<NodeStatus, 'role' | 'leader'> {
  return running ? { role, leader } : { role: 'follower', leader: undefined };
}

function positionOf({ bytes, index, term }: SnapshotHead): SnapshotStatus {
  return { index, term, bytes };
}

function transferOf(head: SnapshotHead | undefined, stored = 0): TransferStatus | undefined {
  return head && { ...positionOf(head), stored };
}
