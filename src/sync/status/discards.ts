// The key `discards` in `.sync`: the transactions that a device has given up. Their writes
// stay in its history, below later writes to the same keys, and must never return from there.
import type { Write } from '../../kv/index.ts';
import type { SiteLog, Version } from '../../versions/index.ts';
import { metadataWrite, readMetadata } from '../common/metadata-keys.ts';

/** Names the transactions that wrote to a namespace within a range of revisions. */
export type Discard = readonly [namespace: string, after: number, upTo: number];

const KEY = 'discards';

export function storedDiscards(log: SiteLog): readonly Discard[] {
  return readMetadata<{ discards: readonly Discard[] }>(log, KEY).value?.discards ?? [];
}

export function storeDiscard(log: SiteLog, discard: Discard): Write {
  return metadataWrite(KEY, { discards: [...storedDiscards(log), discard] });
}

export function isDiscarded(
  discards: readonly Discard[],
  transaction: readonly Version[],
): boolean {
  return discards.some(([denied, after, upTo]) =>
    transaction.some(
      ({ namespace, revision }) => namespace === denied && after < revision && revision <= upTo,
    ),
  );
}
