// The events that can be planned in a simulation.

import type { RaftEvent } from '../../../raft/index.ts';
import type { ReadAttempt } from '../judge/read-oracle.ts';
import type { Letter, SimMember } from '../member/sim-member.ts';
import type { SnapshotWork } from '../member/sim-snapshot.ts';
import type { DrawnFamily, Fault, Link } from '../plan/faults.ts';

export type Flap = Extract<Fault, { type: 'flap' }>;

/** An event for one member, in the life for which it was planned. */
export type Own =
  | { readonly type: 'deliver'; readonly envelope: Letter; readonly sentUs: number }
  | { readonly type: 'written'; readonly member: SimMember; readonly life: number }
  | {
      readonly type: 'applied';
      readonly member: SimMember;
      readonly life: number;
      readonly upTo: number;
      readonly run: number;
    }
  | {
      readonly type: 'snapshot';
      readonly member: SimMember;
      readonly life: number;
      readonly work: SnapshotWork;
    }
  | {
      readonly type: 'queried';
      readonly member: SimMember;
      readonly life: number;
      readonly read: ReadAttempt;
      /** The answer of the machine, and the number of entries that it had applied by then. */
      readonly answer: unknown;
      readonly applied: number;
    }
  /** The member's transport or driver has news for its core. */
  | {
      readonly type: 'told';
      readonly member: SimMember;
      readonly life: number;
      readonly event: RaftEvent;
    }
  /** A client wants to read. */
  | {
      readonly type: 'asked';
      readonly member: SimMember;
      readonly life: number;
      readonly place: number;
    };

export type Happening =
  | Own
  | { readonly type: 'timer'; readonly member: SimMember; readonly life: number }
  | { readonly type: 'wake'; readonly member: SimMember; readonly life: number }
  /** It is time to check whether the member has stalled. */
  | { readonly type: 'look'; readonly member: SimMember; readonly life: number }
  | { readonly type: 'restart'; readonly member: SimMember }
  | { readonly type: 'client'; readonly client: number }
  /** It is time to check whether the call has been answered. */
  | { readonly type: 'patience'; readonly place: number; readonly attempt: number }
  | { readonly type: 'draw'; readonly family: DrawnFamily }
  | { readonly type: 'restore'; readonly links: readonly Link[] }
  | { readonly type: 'flap'; readonly flap: Flap; readonly left: number };

/**
 * What was counted when the calm began: installed snapshots of each member, committed entries, and
 * terms with a leader.
 */
export interface Calm {
  readonly before: readonly number[];
  readonly committed: number;
  readonly reigns: number;
}
