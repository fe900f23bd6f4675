// The counters of a node. They start at 0 when the node is opened, and only rise.
import { CoxswainError } from '../../errors.ts';

/**
 * The consistency that a caller asks for.
 *
 * @category Metrics
 */
export type ReadKind = 'linearizable' | 'lease' | 'local' | 'maxStalenessMs' | 'atLeastIndex';

/**
 * What made it safe to answer a read: an index from the leader, a lease, recent enough news from
 * the leader, the index that the caller gave, or nothing, as for a local read.
 *
 * @category Metrics
 */
export type ReadBasis = 'index' | 'lease' | 'fresh' | 'awaited' | 'local';

/**
 * Counts, unless the name ends in `Bytes`. Bytes of entries are those that they take on the wire.
 *
 * @category Metrics
 */
export interface PlainCounters {
  /** Rounds of pre-votes that this member began. */
  readonly preVotesBegun: number;
  /** Elections in which this member was a candidate, and how they ended for it. */
  readonly electionsBegun: number;
  readonly electionsWon: number;
  readonly electionsLost: number;
  /** How often this member lost leadership. */
  readonly leadershipsLost: number;
  /** How often this member learned of a new leader, or of the same one in a new term. */
  readonly leaderChanges: number;
  /**
   * The leader changes that this member saw as a voter, without transfers and the first leader
   * after its start. A leader that gives way because of its disk or a stall counts that transfer.
   */
  readonly unplannedLeaderChanges?: number;
  /** How often the term of this member rose. */
  readonly termChanges: number;
  /** Entries appended to the log of this member, by itself as the leader or by another leader. */
  readonly appendedEntries: number;
  readonly appendedBytes: number;
  /** Entries that followers of this leader acknowledged, counted once per follower. */
  readonly replicatedEntries: number;
  readonly replicatedBytes: number;
  /** Entries that are committed, as far as this member knows. */
  readonly committedEntries: number;
  readonly committedBytes: number;
  /** Entries that the state machine has applied. */
  readonly appliedEntries: number;
  readonly appliedBytes: number;
  /** Errors that the state machine threw. The node stops at the first one. */
  readonly applyFailures: number;
  /** How often the state machine was found to have diverged, and had to be repaired. */
  readonly divergences?: number;
  /** Append messages with entries that this leader sent, and how many of them were repeats. */
  readonly appendsSent: number;
  readonly appendsSentAgain: number;
  /** Append messages that did not match the log: rejected by this member, and by its followers. */
  readonly appendRejectsSent: number;
  readonly appendRejectsReceived: number;
  /**
   * Proposals by callers on this member, and how many of them were answered. The others still wait,
   * or are in `proposalsFailed`. Each attempt of a session counts.
   */
  readonly proposalsBegun: number;
  readonly proposalsAnswered: number;
  /** Proposals and reads that failed with ERR_ABORTED because the caller's deadline had passed. */
  readonly deadlineAborts: number;
  /**
   * Proposals forwarded to a leader; received by this leader; and of those, the ones not repeated.
   */
  readonly forwardsSent: number;
  readonly forwardsReceived: number;
  readonly forwardsTaken: number;
  /** Frames given to the transport, their bytes, and how many frames it dropped at once. */
  readonly sentFrames: number;
  readonly sentBytes: number;
  readonly refusedFrames: number;
  readonly receivedFrames: number;
  readonly receivedBytes: number;
  /** Writes to the log store, their entries and bytes, and calls to a store that failed. */
  readonly storeWrites: number;
  readonly storeWrittenEntries: number;
  readonly storeWrittenBytes: number;
  readonly storeFailures: number;
  /** How often the log or a snapshot was found damaged, and replaced with a new snapshot. */
  readonly storeDamages?: number;
  /** How often the log and the snapshot were read again completely: see `scrubEveryMs`. */
  readonly scrubs?: number;
  /** Snapshots taken by this member; received from a leader; received, but damaged. */
  readonly snapshotsTaken: number;
  readonly snapshotsReceived: number;
  readonly snapshotsRefused: number;
  /** How often the state machine was restored from a snapshot. */
  readonly restores: number;
  /** Snapshot bytes sent to followers, repeats included, and received from leaders. */
  readonly snapshotSentBytes: number;
  readonly snapshotStoredBytes: number;
  /** Turns of the event loop. */
  readonly turns: number;
}

export type Counting = { -readonly [Name in keyof PlainCounters]-?: number };

export function createCounting(): Counting {
  return {
    preVotesBegun: 0,
    electionsBegun: 0,
    electionsWon: 0,
    electionsLost: 0,
    leadershipsLost: 0,
    leaderChanges: 0,
    unplannedLeaderChanges: 0,
    termChanges: 0,
    appendedEntries: 0,
    appendedBytes: 0,
    replicatedEntries: 0,
    replicatedBytes: 0,
    committedEntries: 0,
    committedBytes: 0,
    appliedEntries: 0,
    appliedBytes: 0,
    applyFailures: 0,
    divergences: 0,
    appendsSent: 0,
    appendsSentAgain: 0,
    appendRejectsSent: 0,
    appendRejectsReceived: 0,
    proposalsBegun: 0,
    proposalsAnswered: 0,
    deadlineAborts: 0,
    forwardsSent: 0,
    forwardsReceived: 0,
    forwardsTaken: 0,
    sentFrames: 0,
    sentBytes: 0,
    refusedFrames: 0,
    receivedFrames: 0,
    receivedBytes: 0,
    storeWrites: 0,
    storeWrittenEntries: 0,
    storeWrittenBytes: 0,
    storeFailures: 0,
    storeDamages: 0,
    scrubs: 0,
    snapshotsTaken: 0,
    snapshotsReceived: 0,
    snapshotsRefused: 0,
    restores: 0,
    snapshotSentBytes: 0,
    snapshotStoredBytes: 0,
    turns: 0,
  };
}

/** Codes that are counted apart. Other members may send codes that this build does not know. */
const MAX_CODES = 64;

/** Failures by error code. Errors that are not a CoxswainError count as `other`. */
export class FailureCounts {
  readonly #counts = new Map<string, number>();

  add(error: unknown): void {
    const code = error instanceof CoxswainError ? error.code : 'other';
    const name = this.#counts.has(code) || this.#counts.size < MAX_CODES ? code : 'other';
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }

  snapshot(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.#counts);
  }
}
