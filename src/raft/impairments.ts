// What a member does while its disk works, but is nearly full or much slower than the others'.
//
// The problem: a leads b and c, and its disk is nearly full, so it refuses every command. Either of
// the others could accept them. But members of one cluster often fill up together, and a leader
// does not know which followers are slow, or were low a moment ago.
//
// Treating this as a stall (stalls.ts) would make a bad situation worse when all are impaired.
// Nobody would accept leadership from a leader that closes, every election would take seconds, and
// the renewals of leases would wait for all of that.
//
// The rule: an impaired leader offers its leadership to one voter after the other, and repeats each
// offer for a time that grows with its own trouble. An impaired voter accepts only an offer that
// has lasted longer than its own would. So leadership moves only to a member that is better off,
// and never among equals. A stalled leader, and one that closes, ask long enough for everybody. In
// an election, an impaired member lets one timeout pass, which is enough for any healthy one.
import type { MemberId } from './member-id.ts';
import type { Impairment, Leading, RaftState } from './state.ts';
import { beginTransfer, heirOf } from './transfer.ts';

/** How long an offer lasts, as a share of the shortest election timeout. */
const OFFER_SHARE: Readonly<Record<Impairment, number>> = { 'slow-disk': 0.2, 'low-disk': 0.5 };
/** The messages of one offer may arrive this much further apart than they were sent. */
const JITTER_SHARE = 0.1;
/** The time between two rounds of offers, in longest election timeouts. */
const ROUND_TIMEOUTS = 10;

/** Offers the leadership of an impaired leader to the next voter, if that is due. */
export function offerIfImpaired(state: RaftState): void {
  const { leading, now, options, stalling } = state;
  const { impairment, nextRoundMs = now } = stalling;
  if (impairment === undefined || leading === undefined || leading.handover !== undefined) return;
  const isNewRound = now >= nextRoundMs;
  const offeredTo = isNewRound ? [] : leading.offeredTo;
  if (offeredTo === undefined) return;
  const to = heirOf(state, (id) => !offeredTo.includes(id) && couldLead(state, leading, id));
  leading.offeredTo = to === undefined ? undefined : [...offeredTo, to];
  if (to === undefined) return;
  if (isNewRound) stalling.nextRoundMs = now + ROUND_TIMEOUTS * options.electionMaxMs;
  beginTransfer(state, { type: 'transfer', to }, OFFER_SHARE[impairment] * options.electionMinMs);
}

/** Notes a `timeout-now`, which a leader repeats with each heartbeat. Is it too early to accept? */
export function declinesOffer({ now, options, stalling }: RaftState): boolean {
  const { impairment, offer } = stalling;
  if (impairment === undefined) return false;
  const isSameOffer = offer !== undefined && now - offer.lastMs < options.electionMinMs;
  const firstMs = isSameOffer ? offer.firstMs : now;
  stalling.offer = { firstMs, lastMs: now };
  return now - firstMs <= (OFFER_SHARE[impairment] + JITTER_SHARE) * options.electionMinMs;
}

/** A voter with a wrong clock would depose this leader, and then lose its own election. */
function couldLead({ now, options }: RaftState, leading: Leading, id: MemberId): boolean {
  const progress = leading.progress.get(id);
  if (progress === undefined || progress.stranger) return false;
  const isHeard = now - progress.contactMs < options.electionMinMs;
  return isHeard && Math.abs(progress.wallOffsetMs) <= options.maxClockOffsetMs;
}
