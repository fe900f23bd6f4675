// What the inspector and the paths read from a KvState besides queries.
import { INTERNAL_NAMESPACES } from '../commands/internal-namespaces.ts';
import { JOBS_NAMESPACE } from '../quota/growth.ts';
import { nameOf } from '../state/key-name.ts';
import type { KvState } from '../state/kv-state.ts';
import { type ChangeRange, type ChangeSummaries, recentChanges } from './recent-changes.ts';

/** @internal */
export interface StateOverview {
  /** The number of keys in each namespace that has any. */
  readonly namespaces: ReadonlyMap<string, number>;
  /** The claims that wait for a lock, in the order of their arrival. */
  waiters(lock: string): Iterable<{ readonly lease: number; readonly about: string }>;
  /** `range.revision` must not be later than the state's. */
  changes(range: ChangeRange): ChangeSummaries;
  /** The number of pinned versions in these namespaces, and of deleted keys. */
  countPins(namespaces: readonly string[]): number;
  /**
   * Counts the users' deleted keys without pins, and finds the latest deletion. With `areHeld`,
   * only those that are kept as tombstones for other sites. It visits every key.
   */
  deletions(areHeld: boolean): {
    readonly count: number;
    readonly revision: number;
    readonly namespaces: ReadonlySet<string>;
  };
}

/** @internal */
export function overviewOf(state: KvState): StateOverview {
  const { locks, pins, writer } = state;
  return {
    namespaces: writer.sizes,
    waiters: (lock) => locks.waiters(lock),
    changes: (range) => recentChanges(state, range),
    countPins: (names) =>
      pins.all().filter(({ version }) => {
        return names.includes(version.namespace) || state.revisionOf(nameOf(version)) === 0;
      }).length,
    deletions: (areHeld) => deletionsOf(state, areHeld),
  };
}

function deletionsOf(state: KvState, areHeld: boolean): ReturnType<StateOverview['deletions']> {
  const { pins, rows } = state;
  const found = { count: 0, revision: 0, namespaces: new Set<string>() };
  for (const id of rows.allIds()) {
    if (!rows.table.isDeleted(id)) continue;
    const { namespace, revision } = rows.latest(id);
    if (namespace === JOBS_NAMESPACE || INTERNAL_NAMESPACES.includes(namespace)) continue;
    if (areHeld && revision > state.floorOf(namespace)) continue;
    if (pins.size > 0 && pins.has(rows.latest(id).name)) continue;
    found.count++;
    found.namespaces.add(namespace);
    found.revision = Math.max(found.revision, revision);
  }
  return found;
}
