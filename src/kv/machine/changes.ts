// Finds the next change of watched keys in the change log, or in what their namespace keeps.
import type { Version } from '../../versions/index.ts';
import { compacted, type Transaction } from '../state/change-log.ts';
import { KeyHistory } from '../state/history.ts';
import { nameOf } from '../state/key-name.ts';
import type { KvState } from '../state/kv-state.ts';
import type { KeptWrite } from '../state/namespace-logs.ts';
import type { WatchedNames } from './watchers.ts';

/** Returns the state's own versions. Throws ERR_COMPACTED. */
export function changeAfter(
  state: KvState,
  revision: number,
  watched: WatchedNames,
): Transaction | undefined {
  const { histories, log } = state;
  const namespace = watched.name.slice(0, Math.max(0, watched.name.indexOf('/')));
  if (revision < log.floor) {
    const floor = namespace === '' ? log.floor : state.floorOf(namespace);
    if (revision < floor) throw compacted(revision, floor);
  }
  if (!watched.isPrefix) {
    const version = histories.get(watched.name)?.after(revision);
    return version && { revision: state.endOf(namespace, version.revision), versions: [version] };
  }
  const kept = revision < log.floor && keptChangeAfter(state, namespace, revision, watched.name);
  if (kept) return kept;
  for (let next = log.after(Math.max(revision, log.floor)); next !== undefined;) {
    const found = only(next, (each) => nameOf(each).startsWith(watched.name));
    if (found !== undefined) return found;
    next = log.after(log.skipOthers(next.revision, watched.name));
  }
  return undefined;
}

/** Another namespace, or a purge, may have pushed these writes out of the change log. */
function keptChangeAfter(
  { namespaces, rows }: KvState,
  namespace: string,
  revision: number,
  prefix: string,
): Transaction | undefined {
  const isMatch = rows.matcherOf(prefix);
  const writes: KeptWrite[] = [];
  for (const write of namespaces.writesEndingAfter(namespace, revision)) {
    if (write.end > (writes[0]?.end ?? write.end)) break;
    if (isMatch(write.id)) writes.push(write);
  }
  const versions = writes.map(({ id, revision }) =>
    new KeyHistory(rows, id).rowOf(revision).version(),
  );
  return writes[0] && { revision: writes[0].end, versions };
}

function only(
  transaction: Transaction | undefined,
  isWanted: (version: Version) => boolean,
): Transaction | undefined {
  if (transaction === undefined || transaction.versions.every(isWanted)) return transaction;
  const versions = transaction.versions.filter(isWanted);
  return versions.length === 0 ? undefined : { ...transaction, versions };
}
