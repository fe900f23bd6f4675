// Removes what the history has of deleted values, for a purge. From machine version 18 on.
import type { KvState } from '../state/kv-state.ts';
import type { Pruned } from './prune.ts';

/** Limit the work of one command, so that it does not delay others. */
const MAX_VISITED_VERSIONS = 32_768;
const MAX_KEYS = 1000;

interface LastDeletion {
  readonly name: string;
  readonly namespace: string;
  readonly revision: number;
}

/** `after` is a full name. A tombstone that other sites need stays, without any value. */
export function erase(state: KvState, after: string | undefined): Pruned {
  const { histories, retention, rows } = state;
  const { deletions, last } = findDeletions(state, after);
  const countAll = () =>
    deletions.reduce((sum, { name }) => sum + (histories.get(name)?.length ?? 0), 0);
  const before = countAll();
  for (const { name, namespace, revision } of deletions) {
    retention.compactNamespace(namespace, revision);
    const history = histories.get(name);
    if (history === undefined) continue;
    retention.cut(history, revision, 1);
    if (rows.table.isDeleted(history.id)) retention.prune(history.id);
  }
  if (last === undefined) retention.forgetEmptyNamespaces();
  return { removed: before - countAll(), ...(last !== undefined && { after: last }) };
}

/** Finds the last deletion of each key. `last` is undefined if no key follows. */
function findDeletions(
  { rows }: KvState,
  after: string | undefined,
): { deletions: readonly LastDeletion[]; last?: string } {
  const deletions: LastDeletion[] = [];
  let visited = 0;
  for (const id of rows.idsFrom(after === undefined ? '' : `${after}\0`)) {
    const count = rows.table.count(id);
    visited += count;
    // A key that exists again, and whose history begins with its deletion, has nothing to lose.
    const first = rows.table.isDeleted(id) ? 0 : 1;
    for (let at = count - 1; at >= first; at--) {
      const row = rows.row(id, at);
      if (!row.isDeletion) continue;
      deletions.push({ name: row.name, namespace: row.namespace, revision: row.revision });
      break;
    }
    if (deletions.length === MAX_KEYS || visited >= MAX_VISITED_VERSIONS) {
      return { deletions, last: rows.latest(id).name };
    }
  }
  return { deletions };
}
