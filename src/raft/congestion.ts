// A leader behind a congested link is replaced, although its bytes keep arriving.
//
// The problem: c leads a and b, and its links carry less than the cluster writes. Arriving bytes
// count as contact (slow-links.ts), so nobody campaigns, and every write times out. Yet a and b
// could work without c.
//
// A follower cannot tell whether only the leader's links are slow, or all links. An election can.
//
// 1. A link is congested while long frames occupy it for over half of the time. After ten seconds
//    of that, the follower doubts its leader for a moment: it ignores heartbeats, and takes entries
//    without counting them as contact. Pre-votes then show whether a majority doubts too.
// 2. A follower that doubts refuses its pre-vote to that leader, whose log is usually the longest.
// 3. Each doubt makes the next limit four times as long, so a transfer completes if all links are
//    slow. The first limit returns once the link has been free for a while.
// 4. Two followers may reach their limits at different times. So one that has passed the first
//    limit also doubts when another voter asks for a pre-vote, unless a new leader has not helped.
//
// To the leader, a doubt looks like lost heartbeats. The follower makes no new promise, and its
// time of contact stays as it was, so it keeps the promises that it has made for leases.
import { isVoter } from './configuration.ts';
import type { Congestion, LeaderDoubt } from './congestion-state.ts';
import type { MemberId } from './member-id.ts';
import { becomeFollower } from './roles.ts';
import type { RaftState } from './state.ts';

/** The first limit is the longer of these two. Short timeouts make no link faster. */
const LIMIT_MS = 10_000;
const LIMIT_TIMEOUTS = 10;
/** For how many first limits a doubt is remembered. */
const MEMORY_LIMITS = 6;
/** How long a doubt lasts, in longest election timeouts. */
const DOUBT_TIMEOUTS = 3;
const BACKOFF = 4;

/** Does the leader of this term count as silent? */
export function isDoubted({ now, stalling }: RaftState, term: number): boolean {
  const doubt = stalling.congestion?.doubt;
  return doubt?.term === term && now < doubt.untilMs;
}

/** Rule 1: bytes of a long frame have come from this member. */
export function noteBusyLink(state: RaftState, from: MemberId): void {
  const { leader, now, options, stalling, term } = state;
  const old = stalling.congestion;
  const isSameLink = old?.term === term && old.leader === from;
  // A follower that campaigns knows no leader, but goes on watching the link.
  if (!isSameLink && leader !== from) return;
  const gapMs = isSameLink ? now - old.lastMs : Number.POSITIVE_INFINITY;
  const wasBusy = old?.isMidFrame === true && gapMs < options.electionMinMs;
  const excessMs = (old?.excessMs ?? 0) + (wasBusy ? gapMs : -gapMs);
  const sinceMs = old === undefined || excessMs < 0 ? now : old.sinceMs;
  const doubt = remembered(state, old?.doubt, sinceMs);
  const congestion = {
    leader: from,
    term,
    sinceMs,
    lastMs: now,
    excessMs: Math.max(0, Math.min(excessMs, options.electionMinMs)),
    isMidFrame: true,
    doubt,
  };
  stalling.congestion = congestion;
  const limitMs = doubt?.limitMs ?? firstLimitMs(state);
  if (now - Math.max(sinceMs, doubt?.untilMs ?? sinceMs) > limitMs) beginDoubt(state, congestion);
}

/** An append or a chunk has arrived, so the link is free until bytes are reported again. */
export function noteFrameEnd({ stalling }: RaftState): void {
  const { congestion } = stalling;
  if (congestion?.isMidFrame === true) stalling.congestion = { ...congestion, isMidFrame: false };
}

/** After a doubt in vain, this member follows again, without waiting for a long frame to end. */
export function endDoubt(state: RaftState, from: MemberId): void {
  const { following, leader, now, options, stalling, term } = state;
  const doubt = stalling.congestion?.doubt;
  if (leader !== undefined || following.gone !== undefined) return;
  if (doubt?.term !== term || doubt.leader !== from || now < doubt.untilMs) return;
  if (now < doubt.untilMs + options.electionMaxMs) becomeFollower(state, term, from);
}

/** Rule 2. */
export function isDoubtedLeader({ now, stalling }: RaftState, id: MemberId): boolean {
  const doubt = stalling.congestion?.doubt;
  return doubt?.leader === id && now < doubt.untilMs;
}

/** Rule 4: this member has asked for a pre-vote. */
export function shareDoubt(state: RaftState, from: MemberId): void {
  const { config, now, options, stalling, term } = state;
  const { congestion } = stalling;
  if (congestion?.term !== term || congestion.leader === from || !isVoter(config, from)) return;
  const { doubt, lastMs, sinceMs } = congestion;
  if (now - lastMs >= options.electionMinMs) return;
  if (now - sinceMs <= firstLimitMs(state)) return;
  // The pause keeps two followers of a larger cluster from renewing each other's doubt for ever.
  const isRested = doubt === undefined || now > doubt.untilMs + options.electionMaxMs;
  if (isRested && (doubt?.firstTerm ?? term) === term) beginDoubt(state, congestion);
}

/** Rule 3. A single slow frame now and then does not keep the memory alive. */
function remembered(
  state: RaftState,
  doubt: LeaderDoubt | undefined,
  sinceMs: number,
): LeaderDoubt | undefined {
  const { now, options } = state;
  if (doubt === undefined || now > doubt.forgetMs) return undefined;
  if (now - sinceMs < options.electionMinMs) return doubt;
  return {
    ...doubt,
    forgetMs: Math.max(doubt.forgetMs, now + MEMORY_LIMITS * firstLimitMs(state)),
  };
}

function firstLimitMs({ options }: RaftState): number {
  return options.congestionMs ?? Math.max(LIMIT_MS, LIMIT_TIMEOUTS * options.electionMinMs);
}

function beginDoubt(state: RaftState, congestion: Congestion): void {
  const { config, id, now, options, stalling } = state;
  // A learner has no say, and of two voters neither can work without the other.
  if (!isVoter(config, id) || config.voters.length < 3) return;
  const { doubt: old, leader, term } = congestion;
  const untilMs = now + DOUBT_TIMEOUTS * options.electionMaxMs;
  const limitMs = BACKOFF * (old?.limitMs ?? firstLimitMs(state));
  const forgetMs = untilMs + MEMORY_LIMITS * firstLimitMs(state);
  const doubt = { leader, term, untilMs, firstTerm: old?.firstTerm ?? term, limitMs, forgetMs };
  stalling.congestion = { ...congestion, doubt };
}
