// Finds the next change of watched keys in the change log.
import type { Version } from '../../versions/index.ts';
import { compacted, type Transaction } from '../state/change-log.ts';
import { nameOf } from '../state/key-name.ts';
import type { KvState } from '../state/kv-state.ts';
import type { WatchedNames } from './watchers.ts';

/** Returns the state's own versions. Throws ERR_COMPACTED. */
export function changeAfter(
  { histories, log }: KvState,
  revision: number,
  watched: WatchedNames,
): Transaction | undefined {
  if (!watched.isPrefix) {
    if (revision < log.floor) throw compacted(revision, log.floor);
    const version = histories.get(watched.name)?.after(revision);
    return version && { revision: log.endOf(version.revision), versions: [version] };
  }
  for (let next = log.after(revision); next !== undefined; ) {
    const found = only(next, (each) => nameOf(each).startsWith(watched.name));
    if (found !== undefined) return found;
    next = log.after(log.skipOthers(next.revision, watched.name));
  }
  return undefined;
}

function only(
  transaction: Transaction | undefined,
  isWanted: (version: Version) => boolean,
): Transaction | undefined {
  if (transaction === undefined || transaction.versions.every(isWanted)) return transaction;
  const versions = transaction.versions.filter(isWanted);
  return versions.length === 0 ? undefined : { ...transaction, versions };
}
