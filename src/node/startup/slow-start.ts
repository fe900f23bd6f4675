// Tells when a snapshot at closing pays off. Nobody serves while a lone member replays its log, and
// restoring a snapshot is several times as fast.
import type { RaftState } from '../../raft/index.ts';
import { baseOf, bytesOf } from '../../raft/index.ts';

const MIN_LOG_BYTES = 64 * 1024;
/** A large state is not written again for a few changes. */
const MIN_SHARE_OF_SNAPSHOT = 1 / 100;

export function wouldStartSlowly({ commit, leading, log, snapshots }: RaftState): boolean {
  const { latest } = snapshots;
  const covered = latest?.index ?? 0;
  if (leading?.progress.size !== 0 || commit <= covered) return false;
  const worthBytes = (baseOf(latest)?.bytes ?? 0) * MIN_SHARE_OF_SNAPSHOT;
  return bytesOf(log, covered + 1, commit + 1) >= Math.max(MIN_LOG_BYTES, worthBytes);
}
