// Back to follower: what all rules that end a candidacy or a leadership share.
import { CoxswainError } from '../errors.ts';
import { termAt } from './log.ts';
import type { MemberId } from './member-id.ts';
import { type RaftState, resetElectionDue } from './state.ts';

/**
 * Becomes a follower, in this term or in a newer one, in which it has neither a vote nor a leader
 * (§5.1).
 */
export function becomeFollower(state: RaftState, term: number, leader: MemberId | undefined): void {
  if (term > state.term) {
    state.term = term;
    state.votedFor = undefined;
    state.unwritten.hard = true;
    state.following.round = 0;
    forgetLeader(state);
  }
  if (state.role !== 'follower') {
    state.role = 'follower';
    forgetLeader(state);
    resetElectionDue(state);
  }
  state.candidacy = undefined;
  state.leading = undefined;
  if (leader !== undefined) state.leader = leader;
}

/**
 * Forgets the leader, and how far this log equals the leader's. The heartbeat round is kept: the
 * same leader goes on counting it, so what was called off in its term stays called off.
 */
export function forgetLeader(state: RaftState): void {
  state.leader = undefined;
  state.following.stream = 0;
  state.following.verified = 0;
}

/**
 * Is this a leader that has committed an entry of its own term? Only then does it know everything
 * that is committed (§5.4.2, §8).
 */
export function isEstablished({ commit, log, role, term }: RaftState): boolean {
  return role === 'leader' && termAt(log, commit) === term;
}

/** The error for calls that only the leader can answer. */
export function notLeader({ leader, role, term }: RaftState, what: string): CoxswainError {
  const known = leader === undefined ? 'none is known' : `the leader is ${leader}`;
  const message = `only the leader ${what}: ${known}, and this member is a ${role} in term ${term}`;
  return new CoxswainError('ERR_NOT_LEADER', message, {
    outcome: 'not-applied',
    retryable: true,
    ...(leader === undefined ? {} : { leader }),
  });
}
