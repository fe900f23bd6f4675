// The members of a cluster, and how a host changes them.
import type { MemberId } from '../raft/index.ts';
import type { Member } from './transport.ts';

/**
 * A learner that becomes a voter as soon as it has caught up.
 *
 * @category Membership
 */
export interface JoiningMember {
  readonly id: MemberId;
  /** The voter that it replaces, which leaves at the same moment; undefined if it replaces none. */
  readonly replaces: MemberId | undefined;
}

/**
 * The members in one configuration.
 *
 * @category Membership
 */
export interface Members {
  /** The index of the log entry that holds this configuration; 0 when no configuration is known. */
  readonly version: number;
  readonly voters: readonly Member[];
  /**
   * The previous voters, while a change of more than one vote is in progress. Until it is complete,
   * a majority of the old and one of the new voters must agree.
   */
  readonly outgoing: readonly Member[];
  /** Members that receive the log and do not vote. */
  readonly learners: readonly Member[];
  /** The learners that become voters as soon as they have caught up. */
  readonly joining: readonly JoiningMember[];
}

/**
 * The members of a cluster: those in effect, and those of the last committed change.
 *
 * @category Membership
 */
export interface Membership {
  /** The active members: the latest configuration in this member's log, committed or not. */
  readonly effective: Members;
  /** The latest configuration that this member knows to be committed. */
  readonly committed: Members;
  /** The version of `effective`. Pass it as `ifVersion` to change exactly this configuration. */
  readonly version: number;
}

/**
 * A change of the members. Each member may be named once.
 *
 * @category Membership
 */
export interface MembershipChange {
  /** New members. They start as learners and become voters as soon as they have caught up. */
  readonly add?: readonly Member[];
  /** New members that stay learners. */
  readonly learners?: readonly Member[];
  /** Learners that become voters as soon as they have caught up. */
  readonly promote?: readonly MemberId[];
  /** Voters that become learners. */
  readonly demote?: readonly MemberId[];
  readonly remove?: readonly MemberId[];
  /** Members whose address changes. Nothing else changes for them. */
  readonly move?: readonly Member[];
  /**
   * The voter `id` leaves at the moment when `by`, a new member or a learner, has caught up and
   * votes.
   */
  readonly replace?: readonly { readonly id: MemberId; readonly by: Member }[];
}
