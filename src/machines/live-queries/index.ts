export { type EncodedQuery, encodeQuery, type HashedAnswer } from './answer.ts';
export { Pacer } from './pacer.ts';
export type { QueryFeed, QueryWait, QueryWaiter } from './query-feed.ts';
export { queryFeedOf, type WatchableProposer } from './query-feed-of.ts';
export { QueryWatch } from './query-watch.ts';
export { ReadBarrier } from './read-barrier.ts';
export { SharedQueries } from './shared-queries.ts';
