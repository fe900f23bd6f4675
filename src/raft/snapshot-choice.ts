// When a follower is sent a snapshot although the leader's log still has the entries that it lacks.
//
// The problem: a release changes a fee from 1 to 20 cents. Every member restarts from its snapshot,
// so the old payments keep their fee. The log still has those payments, for followers that lag. A
// member that joins a month later would run them through today's code, and get other balances. It
// would also store entries whose data the state has long erased.
//
// The rule: an empty follower begins with a snapshot. So does a follower that lacks entries from
// before this process started, because an earlier build may have applied those.
//
// A state machine or a full disk can prevent snapshots for a long time, and a cluster must still be
// able to replace a member then. So the follower gets an older snapshot, or else the log.
import type { Progress } from './follower-progress.ts';
import { wantSnapshot } from './snapshot-keeping.ts';
import { isWholeSnapshot } from './snapshots.ts';
import type { RaftState } from './state.ts';

/** What the follower is sent next. For `nothing`, a snapshot is being taken for it. */
export function chooseForFollower(
  state: RaftState,
  progress: Progress,
): 'log' | 'snapshot' | 'nothing' {
  const { log, snapshots } = state;
  const byLog = progress.next <= log.base.index ? 'snapshot' : 'log';
  const index = indexToSkipTo(state, progress);
  if (index === 0 || snapshots.repairFrom > 0) return byLog;
  const { isDeferred, latest } = snapshots;
  const isWhole = latest !== undefined && isWholeSnapshot(latest);
  if (isWhole && (latest.index >= index || isDeferred)) return 'snapshot';
  if (isDeferred) return byLog;
  const wanted = Math.max(index, latest?.index ?? 0);
  wantSnapshot(state, { type: 'take-snapshot', index: wanted, isWhole: true });
  return 'nothing';
}

/** The last entry that the follower should get in a snapshot only; 0 if the log will do. */
function indexToSkipTo({ applied, options, snapshots }: RaftState, progress: Progress): number {
  const { forEmptyFollowers, skipsEarlierRuns } = options.snapshot;
  if (progress.next === 1 && forEmptyFollowers === 'fresh') {
    // The index is fixed once. Under load, no snapshot would ever reach one that moves.
    progress.skipTo ??= Math.max(1, applied);
    return progress.skipTo;
  }
  if (progress.next === 1 && forEmptyFollowers === 'latest') return snapshots.latest?.index ?? 0;
  const { startIndex = 0 } = snapshots;
  return skipsEarlierRuns === true && progress.next <= startIndex ? startIndex : 0;
}
