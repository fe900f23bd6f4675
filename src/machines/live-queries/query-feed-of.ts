// Finds the feed for the live queries of a proposer, which is no part of the public contract.
import type { Proposer } from '../../contracts/index.ts';
import type { ReportingProposer } from '../abilities/index.ts';
import type { QueryFeed } from './query-feed.ts';
import { SharedQueries } from './shared-queries.ts';

/** A proposer whose queries can be watched. */
export interface WatchableProposer {
  queryFeed: QueryFeed | undefined;
}

/**
 * A proposer that only reports its changes gets a feed at the first call. Undefined for a session,
 * and for a proposer that the host has written.
 */
export function queryFeedOf(given: object): QueryFeed | undefined {
  const proposer: Partial<ReportingProposer & WatchableProposer> = given;
  const { stateChanges } = proposer;
  const queryFeed = proposer.queryFeed ?? (stateChanges?.hooks?.queryFeed as QueryFeed | undefined);
  if (queryFeed !== undefined || stateChanges === undefined) return queryFeed;
  proposer.queryFeed = new SharedQueries(given as Proposer<never, unknown, unknown>, stateChanges);
  return proposer.queryFeed;
}
