// Quick elections: a leader whose process has ended is replaced without an election timeout.
//
// The problem: a leads b and c, and its process is killed. The kernel closes its sockets at once,
// yet b and c wait for an election timeout, because a silent leader may still be alive.
//
// The obvious answer is to vote as soon as the connection is lost. But a proxy can reset
// connections while a lives, and a may be answering reads by its lease, for which b and c have
// promised to vote for nobody (lease.ts).
//
// The rule: a leader waives its lease while nobody uses it, and followers then promise nothing. A
// follower that is told that its leader is gone stops waiting as soon as its last promise has
// ended. The signal proves nothing and shortens no promise, so a wrong one costs at most an
// election. It costs none unless a majority gets it: the others still refuse their pre-votes.
//
// All followers get the signal at the same moment, so random timeouts cannot keep them apart. For
// one election timeout they use a fixed order instead: the better log first, then the smaller id.
import { nextFloat } from '../lib/prng.ts';
import { isUpToDate, lastTerm } from './log.ts';
import type { MemberId } from './member-id.ts';
import type { PreVoteRequest } from './messages.ts';
import type { RaftState } from './state.ts';

/** If `id` is the leader, this member campaigns as soon as it has no promise to keep. */
export function noteGone(state: RaftState, id: MemberId): void {
  const { following, now, silentUntilMs } = state;
  if (state.role !== 'follower' || state.leader !== id) return;
  const fromMs = Math.max(now, silentUntilMs, following.promisedUntilMs);
  following.gone = { id, fromMs };
  state.electionDueMs = Math.min(state.electionDueMs, fromMs);
}

/** Has this member stopped waiting for a leader that seems gone? */
export function hasGivenUpLeader({ following, now }: RaftState): boolean {
  return following.gone !== undefined && now >= following.gone.fromMs;
}

/** It ends by itself: a member that goes first but cannot win must not block the others. */
export function isQuickElection({ following: { gone }, now, options }: RaftState): boolean {
  return gone !== undefined && now >= gone.fromMs && now < gone.fromMs + options.electionMinMs;
}

/** Does this member come before the rival that asks for its pre-vote? */
export function goesFirst({ id, log }: RaftState, rival: MemberId, ask: PreVoteRequest): boolean {
  if (!isUpToDate(log, ask.lastIndex, ask.lastTerm)) return true;
  return ask.lastIndex === log.last && ask.lastTerm === lastTerm(log) && id < rival;
}

/** Only pre-votes are repeated so soon. They change no term, and wait for no disk. */
export function retryPreVoteSoon(state: RaftState): void {
  state.electionDueMs = state.now + (1 + nextFloat(state.prng)) * state.options.heartbeatMs;
}

/** Only the candidates of a split vote try again, so a short random time keeps them apart. */
export function retryAfterSplitVote(state: RaftState): void {
  state.electionDueMs = state.now + (nextFloat(state.prng) * state.options.heartbeatMs) / 2;
}
