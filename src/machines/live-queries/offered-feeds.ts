// Finds the feed for the live queries of a proposer, which is no part of the public contract.
import type { Proposer } from '../../contracts/index.ts';
import { stateChangesOf } from '../../host/index.ts';
import type { QueryFeed } from './query-feed.ts';
import { SharedQueries } from './shared-queries.ts';

/** A fact about proposers, not state of the module: each goes with its proposer. */
const FEEDS = new WeakMap<object, QueryFeed>();

export function offerQueryFeed(proposer: object, feed: QueryFeed): void {
  FEEDS.set(proposer, feed);
}

/** Undefined for a session, and for a proposer that the host has written. */
export function queryFeedOf(proposer: object): QueryFeed | undefined {
  const changes = FEEDS.has(proposer) ? undefined : stateChangesOf(proposer);
  if (changes !== undefined) {
    FEEDS.set(proposer, new SharedQueries(proposer as Proposer<never, unknown, unknown>, changes));
  }
  return FEEDS.get(proposer);
}
