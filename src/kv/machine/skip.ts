// Applies the command `skip`, with which a restored cluster leaves out the revisions that it may
// have given out before the restore.
import { ChangeLog } from '../state/change-log.ts';
import type { KvState } from '../state/kv-state.ts';
import type { Watchers } from './watchers.ts';

/**
 * The change log has no gaps, so it begins again at `to`. Unlike a compaction, this removes no
 * version: after a restore, operators need the histories, also those of deleted keys.
 */
export function skipRevisions(state: KvState, watchers: Watchers, to: number): void {
  const { hash, log, revision, rows, tombstones } = state;
  if (to <= revision) return;
  const mark = log.hashes?.last ?? 0;
  for (let id = log.shiftUpTo(revision); id !== undefined; id = log.shiftUpTo(revision)) {
    if (rows.table.isDeleted(id)) tombstones.hold(id);
  }
  state.revision = to;
  state.log = new ChangeLog(hash, rows, to);
  state.log.hashFrom({ revision: to, mark });
  watchers.notifyAll(to);
}
