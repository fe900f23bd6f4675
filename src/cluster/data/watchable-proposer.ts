// Gives one of the host's machines its live queries. Like watches of keys, they end when the
// cluster begins to close.
import { offerQueryFeed, queryFeedOf } from '../../machines/live-queries/index.ts';
import type { Backend } from '../backend.ts';
import { OwnProposer } from '../machines/own-proposer.ts';

/** Creates the proposer behind the calls of a defined machine. */
export function watchableProposer(
  machine: string,
  { clock, logger, proposer }: Backend,
  closing: AbortSignal,
): OwnProposer {
  const own = new OwnProposer(machine, proposer, clock);
  const feed = queryFeedOf(proposer);
  if (feed === undefined) return own;
  const open = (call: unknown) => feed.open({ type: 'machine', machine, call });
  offerQueryFeed(own, { clock, logger, closing, open });
  return own;
}
