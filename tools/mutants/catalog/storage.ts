// Bugs in what is kept on disk: confirmed too early, damaged and believed, gone and not missed.
import type { Mutant } from '../mutant.ts';

const LOG = 'src/level/level-log-store.ts';
const LOAD = 'src/level/load-log.ts';
const MAP = 'src/disk/log/log-map.ts';
const REPLAY = 'src/disk/log/log-replay.ts';
const PART = 'src/disk/snapshots/part-file.ts';

export const STORAGE: readonly Mutant[] = [
  {
    name: 'confirmed-before-it-is-durable',
    bug: 'a write is confirmed while it is on its way to the disk',
    source: 'NATS 2.12.1',
    edits: [
      {
        file: LOG,
        find: '    await database.write(pairs);\n',
        replace: '    database.write(pairs).catch(() => undefined);\n',
      },
    ],
  },
  {
    name: 'vote-in-a-later-write',
    bug: 'the vote is stored after the entries of the same write, and a crash comes between them',
    source: 'hashicorp/raft#661',
    edits: [
      { file: LOG, find: '    await recordVote(voteFile, hardState);\n', replace: '' },
      {
        file: LOG,
        find: '    await database.write(pairs);\n',
        replace: '    await database.write(pairs);\n    await recordVote(voteFile, hardState);\n',
      },
    ],
  },
  {
    name: 'write-after-a-failed-one',
    bug: 'after an fsync that failed the store goes on as if nothing had been lost',
    source: "Can Applications Recover from fsync Failures?, ATC'20, 2020",
    edits: [
      { file: 'src/disk/log/log-guard.ts', find: '    this.#fault ??= error;\n', replace: '' },
    ],
  },
  {
    name: 'gap-in-the-log-unseen',
    bug: 'a block that is missing in the middle of the log is passed over at the start',
    source: "Protocol-Aware Recovery, FAST'18, 2018",
    edits: [
      {
        file: LOAD,
        find: 'if (sequence !== expected) throw',
        replace: 'if (sequence < expected) throw',
      },
      {
        file: LOAD,
        find: 'if ((previous ?? block.previous) !== block.previous || !isMarked) {',
        replace: 'if (!isMarked) {',
      },
    ],
  },
  {
    name: 'damaged-block-believed',
    bug: 'nobody looks at the checksum of what is read from the log',
    source: 'NATS 2.12.1',
    edits: [
      {
        file: 'src/level/log-block.ts',
        find: 'if (checksum(bytes.subarray(8), 0n) !== expected) throw',
        replace: 'if (bytes.length < 8) throw',
      },
    ],
  },
  {
    name: 'older-vote-believed',
    bug: 'a vote file that is older than the log is taken for the latest',
    source: 'etcd-io/raft#197',
    edits: [
      {
        file: REPLAY,
        find: 'if (!isAhead && (vote.term !== term || vote.votedFor !== votedFor)) {',
        replace: 'if (!isAhead && vote.term === term && vote.votedFor !== votedFor) {',
      },
    ],
  },
  {
    name: 'lost-end-of-the-log-unseen',
    bug: 'a log that ends before what was known to be durable is taken for whole',
    source: "Protocol-Aware Recovery, FAST'18, 2018",
    edits: [
      {
        file: LOAD,
        find: 'if (mark.sequence > newest.sequence) {',
        replace: 'if (mark.sequence > newest.sequence && newest.sequence === 0) {',
      },
    ],
  },
  {
    name: 'lost-log-is-a-new-one',
    bug: 'a member whose log is gone begins anew, with the votes of before',
    source: 'etcd-io/raft#197',
    edits: [
      {
        file: LOAD,
        find: "      if (mark.sequence > 0) throw corrupt('the log is gone');\n",
        replace: '',
      },
    ],
  },
  {
    name: 'what-leveldb-dropped-is-forgotten',
    bug: 'nobody reads what LevelDB says of damaged entries that it has left out when it opened',
    source: 'basho/riak_kv#1771',
    edits: [
      {
        file: 'src/level/level-storage.ts',
        find: "if (dropped === undefined || voteFile.record.damage !== '') return;",
        replace: 'if (voteFile) return;',
      },
    ],
  },
  {
    name: 'tables-checked-without-their-data',
    bug: 'of a table of LevelDB only the index is checked before it is read',
    source: 'rocksdb#11576',
    edits: [
      {
        file: 'src/level/check-tables.ts',
        find: '    if (!isSound(table, from, until)) return from;\n',
        replace: '',
      },
    ],
  },
  {
    name: 'older-identity-believed',
    bug: 'the record of who this member is, and whom it knows, may be one of before',
    source: 'etcd-io/raft#197',
    edits: [
      {
        file: LOAD,
        find: 'if (found !== expected) throw',
        replace: 'if (found === 0n && expected !== 0n) throw',
      },
    ],
  },
  {
    name: 'compaction-takes-one-block-more',
    bug: 'the block in which the log begins goes with those before it',
    source: 'RedisRaft#43',
    edits: [{ file: LOG, find: 'blockKey(until));', replace: 'blockKey(until + 1));' }],
  },
  {
    name: 'truncated-entries-are-read',
    bug: 'entries that were truncated are still found in their old block',
    source: 'qdrant#2508',
    edits: [
      {
        file: MAP,
        find: '    dropWhile(this.#spans, (span) => span.from >= from);\n',
        replace: '',
      },
    ],
  },
  {
    name: 'snapshot-named-before-it-is-durable',
    bug: 'a snapshot gets its name while its bytes are not on the disk yet',
    source: 'RedisRaft#43',
    edits: [
      {
        file: PART,
        find: '      await this.#file.sync();\n      await this.#file.close();\n',
        replace: '      await this.#file.close();\n',
      },
    ],
  },
  {
    name: 'name-of-a-snapshot-not-durable',
    bug: 'the folder is not synced after a snapshot got its name, and the log before it is removed',
    source: 'cockroach#9037',
    edits: [
      {
        file: PART,
        find: '      await files.syncFolder(folder);\n      return snapshot;',
        replace: '      return snapshot;',
      },
    ],
  },
];
