// Applies the commands that write no key: `skip`, `configure`, `pin` and `evict`.

import { withoutUndefined } from '../../lib/without-undefined.ts';
import type { KvCommand } from '../commands/commands.ts';
import { KV_SINCE } from '../commands/machine-versions.ts';
import { ChangeLog } from '../state/change-log.ts';
import { nameOf } from '../state/key-name.ts';
import type { KvState } from '../state/kv-state.ts';
import { ownContent } from '../state/rows/row.ts';
import { configureSite } from './epochs.ts';
import type { Watchers } from './watchers.ts';

type PinCommand = KvCommand & { readonly type: 'pin' };

type ConfigureCommand = KvCommand & { readonly type: 'configure' };

/**
 * A restored cluster leaves out the revisions that it may have given out before the restore.
 *
 * The change log has no gaps, so it begins again at `to`. Unlike a compaction, this removes no
 * version: after a restore, operators need the histories, also those of deleted keys.
 */
export function skipRevisions(state: KvState, watchers: Watchers, to: number): void {
  const { hash, log, namespaces, revision, rows, tombstones } = state;
  if (to <= revision) return;
  const mark = log.hashes?.last ?? 0;
  for (let id = log.shiftUpTo(revision); id !== undefined; id = log.shiftUpTo(revision)) {
    if (rows.table.isDeleted(id)) tombstones.hold(id);
  }
  namespaces.restartAt(to, state);
  state.revision = to;
  state.log = new ChangeLog(hash, rows, to);
  state.log.hashFrom({ revision: to, mark });
  watchers.notifyAll(to);
}

/**
 * A user's change wins over a leader's start settings, in whichever order the two reach the log.
 */
export function configure(state: KvState, { adopts, settings: changes }: ConfigureCommand): void {
  const { adopted, machineVersion, revision, settings } = state;
  const { changed = [] } = adopted;
  const isOrdered = machineVersion >= KV_SINCE.orderedSettings;
  let given = withoutUndefined(changes);
  if (adopts !== undefined) {
    if (adopts !== adopted.count) return;
    state.adopted = { ...adopted, count: adopts + 1, settings: { ...adopted.settings, ...given } };
    given = Object.fromEntries(Object.entries(given).filter(([name]) => !changed.includes(name)));
  } else if (isOrdered) {
    const names = [...new Set([...changed, ...Object.keys(given)])].sort();
    if (names.length > 0) state.adopted = { ...adopted, changed: names };
  }
  const next = { ...settings, ...given };
  const isFirst = adopts === 0 || (isOrdered && adopted.count === 0 && revision === 0);
  const site =
    machineVersion < KV_SINCE.epochs ? next.site : configureSite(state, next.site, isFirst);
  state.configure({ ...next, site });
}

export function pin(state: KvState, { tag, version: number, ...key }: PinCommand): void {
  const version = state.versionOf(nameOf(key), number);
  if (version === undefined) return;
  state.pins.put(nameOf(key), { tag, version: { ...version, content: ownContent(version) } });
}

/** Returns the tokens of the holders that lose the lock. Without `token`, all of them do. */
export function evict(
  { leases, locks }: KvState,
  lock: string,
  token: number | undefined,
): number[] {
  const holders = locks.holders(lock).filter((each) => (token ?? each.token) === each.token);
  for (const holder of holders) {
    const lease = leases.get(holder.lease);
    if (lease !== undefined) leases.put({ ...lease, isEvicted: true });
  }
  return holders.map((holder) => holder.token);
}
