// Lets the classes that are given a cluster's proposer watch its keys. A worker has no `KvMachine`
// that they could be given instead.
import type { WatchedMachine } from './watch.ts';

const FEEDS = new WeakMap<object, WatchedMachine>();

export function attachFeed(proposer: object, feed: WatchedMachine): void {
  FEEDS.set(proposer, feed);
}

export function attachedFeed(proposer: object): WatchedMachine | undefined {
  return FEEDS.get(proposer);
}
