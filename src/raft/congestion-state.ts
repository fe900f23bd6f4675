// The state of the rules in congestion.ts.
import type { MemberId } from './member-id.ts';

/** What a follower knows about the long frames from its leader. Times are in ms. */
export interface Congestion {
  readonly leader: MemberId;
  readonly term: number;
  /** Since when the link has been congested, and when bytes were last reported. */
  readonly sinceMs: number;
  readonly lastMs: number;
  /** By how much the link's busy time exceeds its free time, up to one election timeout. */
  readonly excessMs: number;
  /** False once the frame that was last reported has arrived. */
  readonly isMidFrame: boolean;
  readonly doubt: LeaderDoubt | undefined;
}

/** The latest doubt. It is remembered from one leader to the next. */
export interface LeaderDoubt {
  readonly leader: MemberId;
  readonly term: number;
  readonly untilMs: number;
  /** The term of the first doubt that is remembered. */
  readonly firstTerm: number;
  /** How long the link must be congested after `untilMs` for the next doubt. */
  readonly limitMs: number;
  readonly forgetMs: number;
}
