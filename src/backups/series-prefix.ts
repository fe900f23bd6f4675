// The default prefix of a bare node's backups, which all members share. A cluster that starts again
// on empty disks has the same id, so the prefix also names the store of one member.
import type { MemberStores } from './plan-retired.ts';

const SERIES = /^[\da-f]{16}-(.+)-([\da-f]{14})$/;

/** First members come first, so that a member that joins does not change the prefix. */
export function seriesPrefix(clusterId: string, stores: MemberStores): string | undefined {
  const known = [...stores].flatMap(([id, store]) => (store === undefined ? [] : { id, store }));
  known.sort((one, other) => (one.id < other.id ? -1 : 1));
  const named = known.find(({ store }) => Number.parseInt(store, 16) % 2 === 0) ?? known[0];
  return named && `${clusterId}-${named.id}-${named.store}`;
}

/** The member and the store that such a prefix names. Both the prefix and the id are encoded. */
export function seriesStore(prefix: string): { id: string; incarnation: number } | undefined {
  const [, id, store] = SERIES.exec(prefix) ?? [];
  return id && store ? { id, incarnation: Number.parseInt(store, 16) } : undefined;
}
