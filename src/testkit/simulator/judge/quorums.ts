// Computes majorities independently of the core: the judge must not share the mistakes of what it
// judges.
import type { Configuration, MemberId } from '../../../raft/index.ts';

type VoterSets = Pick<Configuration, 'voters' | 'outgoing'>;

/** One half, or two in a joint configuration, each of which needs a majority. */
function halvesOf({ outgoing, voters }: VoterSets): readonly (readonly MemberId[])[] {
  return outgoing.length === 0 ? [voters] : [voters, outgoing];
}

/** Do the members that count form a majority of each half? */
export function isQuorum(config: VoterSets, counts: (id: MemberId) => boolean): boolean {
  return halvesOf(config).every((half) => half.filter(counts).length > half.length / 2);
}

/** The latest time such that a majority was heard then or later. */
export function heardByQuorum(config: VoterSets, heardMs: (id: MemberId) => number): number {
  const times = [...config.voters, ...config.outgoing].map(heardMs);
  const enough = times.filter((ms) => isQuorum(config, (id) => heardMs(id) >= ms));
  return Math.max(Number.NEGATIVE_INFINITY, ...enough);
}

/** Does every majority of one configuration share a member with every majority of the other? */
export function doOverlap(one: VoterSets, other: VoterSets): boolean {
  const ids = [...new Set([one, other].flatMap((config) => halvesOf(config).flat()))];
  for (let mask = 0; mask < 2 ** ids.length; mask++) {
    const isIn = (id: MemberId) => ((mask >> ids.indexOf(id)) & 1) === 1;
    // If one configuration has a majority among these members, the other must have none among the
    // rest.
    if (isQuorum(one, isIn) && isQuorum(other, (id) => !isIn(id))) return false;
  }
  return true;
}
