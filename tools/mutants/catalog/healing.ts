// Bugs in healing, salvage and log time that the swarm has found.
import type { Mutant } from '../mutant.ts';

export const HEALING: readonly Mutant[] = [
  {
    name: 'missing-file-is-no-damage',
    bug: 'a snapshot whose file is missing is never replaced',
    source: 'docs/guide/troubleshooting.md',
    profile: 'snapshots',
    edits: [
      {
        file: 'src/disk/snapshots/whole-snapshots.ts',
        find: 'readError(`read snapshot',
        replace: 'diskError(`read snapshot',
      },
    ],
  },
  {
    name: 'read-error-is-no-damage',
    bug: 'a file that gives EIO is never replaced',
    source: 'docs/guide/troubleshooting.md',
    profile: 'snapshots',
    edits: [{ file: 'src/disk/disk-error.ts', find: " || code === 'EIO'", replace: '' }],
  },
  {
    name: 'salvage-fails-at-missing-part',
    bug: 'recover fails if one source lacks a part of its snapshot',
    source: 'docs/guide/troubleshooting.md',
    profile: 'snapshots',
    edits: [
      {
        file: 'src/maintenance/remains.ts',
        find: "error?.code !== 'ERR_COMPACTED' && ",
        replace: '',
      },
    ],
  },
  {
    name: 'healing-member-does-not-count',
    bug: 'a version is activated while a member heals',
    source: 'docs/guide/troubleshooting.md',
    edits: [
      {
        file: 'src/cluster/rules/growth.ts',
        find: 'records.filter(isExpected)',
        replace: 'records.slice(0, 0).filter(isExpected)',
      },
    ],
  },
  {
    name: 'lost-entries-are-never-sent',
    bug: 'a follower that has lost its last write never catches up',
    source: 'docs/guide/troubleshooting.md',
    profile: 'members',
    edits: [
      {
        file: 'src/raft/replication.ts',
        find: 'return doubtMatch(state, from, progress, reject);',
        replace: 'return;',
      },
    ],
  },
  {
    name: 'unlisted-member-never-heals',
    bug: 'a leader heals only the members on its own list',
    source: 'docs/guide/troubleshooting.md',
    profile: 'members',
    edits: [
      {
        file: 'src/cluster/rules/growth.ts',
        find: 'return [...wanted.values()];',
        replace: 'return listed;',
      },
    ],
  },
  {
    name: 'low-followers-are-filled',
    bug: 'a leader with room fills the low disks of a majority',
    source: 'docs/guide/troubleshooting.md',
    profile: 'disks',
    edits: [{ file: 'src/raft/replication.ts', find: 'ack.isDiskLow === true', replace: 'false' }],
  },
  {
    name: 'corrected-clock-delays-timers',
    bug: 'a leader whose clock was corrected forgets the idle time',
    source: 'docs/guide/troubleshooting.md',
    profile: 'clocks',
    edits: [
      { file: 'src/raft/clocks.ts', find: 'isCorrection ? 0 : ', replace: '' },
      { file: 'src/raft/following.ts', find: 'beat.timeMs !== undefined', replace: 'false' },
    ],
  },
  {
    name: 'joiner-is-another-cluster',
    bug: 'recover takes a member that waits to join for another cluster',
    source: 'docs/guide/troubleshooting.md',
    profile: 'snapshots',
    edits: [
      {
        file: 'src/maintenance/salvage.ts',
        find: 'checkOneCluster(sources)',
        replace: 'checkOneCluster(all)',
      },
      {
        file: 'src/maintenance/remains.ts',
        find: 'isSameCluster(one, other)',
        replace: 'one === other',
      },
    ],
  },
  {
    name: 'lone-snapshot-passes-for-empty',
    bug: 'a member that has only its snapshot left never heals',
    source: 'docs/guide/troubleshooting.md',
    edits: [
      {
        file: 'src/cluster/membership/start-member.ts',
        find: '  await loadState(stored, storage.snapshots).catch(closeAfter);\n',
        replace: '',
      },
    ],
  },
];
