// Bugs around machines that keep their state in a database: shallow snapshots, and what a start
// makes of the database that it finds.
import { fromRows, type Mutant } from '../mutant.ts';

const PLAN = 'src/node/startup/restore-plan.ts';
const STARTUP = 'src/node/startup/startup.ts';
const STATE = 'src/node/machine/machine-state.ts';
const SNAPSHOTTER = 'src/node/machine/snapshotter.ts';
const KEEPING = 'src/raft/snapshot-keeping.ts';

export const DATABASE_STATE: readonly Mutant[] = fromRows('docs/guide/interfaces.md', [
  [
    'shallow-without-a-sync',
    'the log is compacted although the machine has not synced',
    STATE,
    'await machine.syncApplied?.();',
    '',
  ],
  [
    'sync-is-not-awaited',
    'a shallow snapshot becomes durable before the sync of the machine has ended',
    STATE,
    'await machine.syncApplied?.();',
    'void machine.syncApplied?.();',
  ],
  [
    'older-database-is-kept',
    'a database that is older than the shallow snapshot goes on after that snapshot',
    PLAN,
    'kept === undefined || kept.index < synced.index',
    'kept === undefined || kept.index === 0',
  ],
  [
    'gap-gets-commands',
    'a database with a gap gets later commands, whose position hides the gap at a restart',
    PLAN,
    'keptUpTo: Number.POSITIVE_INFINITY',
    'keptUpTo: from',
  ],
  [
    'gap-answers-reads',
    'a member answers reads from a database that it is still fetching',
    'src/node/upkeep/divergence.ts',
    'Math.max(repairFrom, parts.state.snapshots.repairFrom)',
    'repairFrom',
  ],
  [
    'gap-is-not-refused-alone',
    'a lone voter without its database waits for a leader that never comes',
    STARTUP,
    'if (!isLoneVoter) return logger',
    'if (!isLoneVoter || gap) return logger',
  ],
  [
    'shallow-snapshot-ends-a-repair',
    'a member counts as repaired by its own shallow snapshot',
    'src/raft/snapshot-receiving.ts',
    'if (isRepair && snapshots.repairFrom <= head.index)',
    'if (snapshots.repairFrom <= head.index)',
  ],
  [
    'follower-waits-for-a-copy-in-vain',
    'a leader takes only shallow snapshots while a follower needs a whole one',
    KEEPING,
    'snapshots.wantedWhole === 0 && !isWholeAwaited(state)',
    'snapshots.wantedWhole === 0',
  ],
  [
    'copy-is-never-removed',
    'a whole snapshot stays after it has served',
    KEEPING,
    'if (namesInUse(state).length === 0) return true;',
    '',
  ],
  [
    'backup-loses-its-snapshot',
    'the whole snapshot of a backup is removed while the backup reads it',
    SNAPSHOTTER,
    'this.#held.add(hold);',
    '',
  ],
  [
    'start-trusts-any-database',
    'a database that lacks commands of a whole snapshot is not restored',
    PLAN,
    'kept === 0 || kept < (lastEffect ?? from)',
    'kept === 0',
  ],
  [
    'lagging-position-is-trusted',
    'a shallow snapshot is taken although the position of the machine lags behind its commands',
    STATE,
    'synced.index >= least && synced.index <= most',
    'synced.index <= most',
  ],
  [
    'shallow-folder-is-backed-up',
    'an offline backup copies a folder that lacks the state',
    'src/maintenance/copy-member.ts',
    'if (missing !== undefined) throw',
    "if (missing === '') throw",
  ],
  [
    'full-disk-stops-compaction',
    'no shallow snapshot is taken while a whole one has no room',
    SNAPSHOTTER,
    'if (this.#parts.canBeShallow && !isShallow) {',
    'if (this.#parts.canBeShallow && !isShallow) { await this.#room.ended(signal);',
  ],
  [
    'applied-entries-wait-for-a-majority',
    'a member without a majority takes no whole snapshot, so it cannot be recovered',
    STARTUP,
    'Math.max(init.hardState.commit, lastApplied?.index ?? 0)',
    'init.hardState.commit',
  ],
]);
