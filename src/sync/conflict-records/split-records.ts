// A conflict record holds its sides as bytes, in which a split renames nothing. So the machine
// sends its splits with each record, and the reader renames the dots.
import { idOf, splitVersion } from '../../conflicts/internal.ts';
import type { KvProposer } from '../../kv/index.ts';
import type { Version } from '../../versions/index.ts';
import { type Split, splitsAfter } from '../../versions/internal.ts';
import { conflictRecords } from './stored-conflict.ts';

/** Wraps a proposer, so that the conflict records which it reads have the present dots. */
export function withSplitRecords(proposer: KvProposer): KvProposer {
  return {
    propose: (command, wait) => proposer.propose(command, wait),
    read: async (query, wait) => {
      const answer = await proposer.read(query, wait);
      const { splits = [], versions } = answer;
      if (splits.length === 0) return answer;
      const split = (stored: Version) => splitRecord(stored, splitsAfter(splits, stored.revision));
      return { ...answer, versions: versions.map(split) };
    },
  };
}

/**
 * Wraps a proposer for one decision. The machine refuses its transactions if a split has followed
 * its first read of a record, because the dots that were read may then mean other writes.
 */
export function untilNextSplit(proposer: KvProposer): KvProposer {
  let splits: number | undefined;
  return {
    read: async (query, wait) => {
      const answer = await proposer.read(query, wait);
      splits ??= answer.splits?.length;
      return answer;
    },
    propose: (command, wait) => {
      if (command.type !== 'write' || splits === undefined) return proposer.propose(command, wait);
      return proposer.propose({ ...command, lineage: { splits } }, wait);
    },
  };
}

function splitRecord(stored: Version, splits: readonly Split[]): Version {
  if (splits.length === 0 || stored.content === undefined) return stored;
  const { decode, encode } = conflictRecords();
  try {
    const record = decode(stored.content);
    const { conflict } = record;
    const split = (side: Version) => splits.reduce(splitVersion, side);
    const [source, target] = [split(conflict.source), split(conflict.target)];
    if (source === conflict.source && target === conflict.target) return stored;
    const base = conflict.base && { base: split(conflict.base) };
    const renamed = { ...conflict, id: idOf(target, source), source, target, ...base };
    return { ...stored, content: encode({ ...record, conflict: renamed }) };
  } catch {
    // The reader reports a damaged record, and goes on with the others.
    return stored;
  }
}
