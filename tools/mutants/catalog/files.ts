// Bugs in the log that FileStorage keeps in segments.
import type { Mutant } from '../mutant.ts';

const LOG = 'src/file/file-log-store.ts';
const RECOVER = 'src/file/recover-log.ts';
const RECORD = 'src/file/record.ts';
const SEGMENTS = 'src/file/segments.ts';

export const FILES: readonly Mutant[] = [
  {
    name: 'record-confirmed-before-it-is-durable',
    bug: 'a record is confirmed when the system has it, and not when the disk has it',
    source: 'NATS 2.12.1',
    edits: [
      { file: 'src/disk/log/plain-log-files.ts', find: '      await file.sync();\n', replace: '' },
    ],
  },
  {
    name: 'vote-behind-its-record',
    bug: 'the vote is stored after the record that has it, and a crash comes between them',
    source: 'hashicorp/raft#661',
    edits: [
      {
        file: LOG,
        find: '    if (!hasVote(voteFile, hardState)) await recordVote(voteFile, hardState);\n',
        replace: '',
      },
      {
        file: LOG,
        find: '    const place = await this.#segments.write(record);\n',
        replace:
          '    const place = await this.#segments.write(record);\n' +
          '    await recordVote(voteFile, hardState);\n',
      },
    ],
  },
  {
    name: 'damage-taken-for-an-unfinished-write',
    bug: 'the log ends at the first damaged record, although sound ones follow it',
    source: "Protocol-Aware Recovery, FAST'18, 2018",
    edits: [
      {
        file: RECOVER,
        find: 'if (found === undefined || found.record.sequence > until) return false;',
        replace: 'if (found === undefined || found.record.sequence > 0) return false;',
      },
    ],
  },
  {
    name: 'replaced-entries-return-after-damage',
    bug: 'entries from before a damaged record count, although that record had replaced them',
    source: "Protocol-Aware Recovery, FAST'18, 2018",
    edits: [
      {
        file: 'src/file/log-pieces.ts',
        find: ' && map.termAt(index) === term;',
        replace: ' && term >= 0;',
      },
    ],
  },
  {
    name: 'older-identity-used-after-damage',
    bug: 'a member starts with an identity record that a damaged record may have replaced',
    source: "Protocol-Aware Recovery, FAST'18, 2018",
    edits: [
      {
        file: 'src/file/log-pieces.ts',
        find: '    this.isMetaUncertain = true;\n',
        replace: '',
      },
    ],
  },
  {
    name: 'records-without-the-number-of-their-segment',
    bug: 'an old record on the same part of the disk is taken for a new one',
    source: "Protocol-Aware Recovery, FAST'18, 2018",
    edits: [
      {
        file: RECORD,
        find: 'checksum(target.subarray(PREFIX_BYTES, length), seed)',
        replace: 'checksum(target.subarray(PREFIX_BYTES, length), seed * 0n)',
      },
      {
        file: RECORD,
        find: 'if (checksum(content, seed) !== sum)',
        replace: 'if (checksum(content, seed * 0n) !== sum)',
      },
    ],
  },
  {
    name: 'name-of-a-segment-not-durable',
    bug: 'the folder is not synced before the first record of a new segment is confirmed',
    source: 'cockroach#9037',
    edits: [{ file: SEGMENTS, find: '    await logFiles.syncFolder(folder);\n', replace: '' }],
  },
  {
    name: 'read-after-a-kill-and-not-synced',
    bug: 'a record that can be read after its process was killed is taken for durable',
    source: "Can Applications Recover from fsync Failures?, ATC'20, 2020",
    edits: [
      {
        file: SEGMENTS,
        find: 'if (end > lastAt) await file.write(',
        replace: 'if (end < lastAt) await file.write(',
      },
    ],
  },
  {
    name: 'compaction-takes-one-segment-more',
    bug: 'the segment in which the log begins goes with those before it',
    source: 'RedisRaft#43',
    edits: [
      {
        file: SEGMENTS,
        find: 'const until = Math.min(oldest ?? current.number, current.number);',
        replace: 'const until = Math.min((oldest ?? current.number) + 1, current.number);',
      },
    ],
  },
  {
    name: 'identity-only-in-the-first-segment',
    bug: 'the identity of the member goes with the first segment',
    source: 'RedisRaft#43',
    edits: [{ file: LOG, find: 'meta: isEmpty ? meta : batch.meta', replace: 'meta: batch.meta' }],
  },
  {
    name: 'late-wake-up-is-a-write',
    bug: 'the thread that writes the log takes a late wake-up for the next call',
    source: 'futex(2), man-pages 6.03: a wait can end although nothing has changed',
    edits: [
      {
        file: 'src/disk/log/log-thread.ts',
        find: 'while (Atomics.load(words, 0) === calls) Atomics.wait',
        replace: 'Atomics.wait',
      },
    ],
  },
];
