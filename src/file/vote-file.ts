// Stores the term, the vote, and how much of the log is durable, in a file beside the log. It is
// written before the log. So a log that is ahead of it, or ends before the durable part, was lost,
// shortened or replaced by an old copy.
import type { HardState, LogPosition } from '../contracts/index.ts';
import { SlotFile, type SlotFormat, type SlotPlace } from '../disk/index.ts';
import { ByteWriter } from '../lib/bytes.ts';
import { readText, textBytes, writeText } from '../lib/text.ts';
import type { RecoveryMark } from './recover-log.ts';

export interface FileVoteRecord {
  readonly vote: Pick<HardState, 'term' | 'votedFor'>;
  /** Undefined until the first segment exists. */
  readonly mark: DurableRecord | undefined;
  /**
   * How far the log once went, if damaged entries were removed from it. Nothing removes any at
   * present, so this is index 0.
   */
  readonly reached: LogPosition;
}

export interface DurableRecord extends RecoveryMark {
  /** The last entry at that time. */
  readonly last: LogPosition;
}

export type FileVoteSlots = SlotFile<FileVoteRecord>;

const NOWHERE: LogPosition = { index: 0, term: 0 };

/**
 * Term u53 · vote · seed u64, which is 0 without a mark · sequence u53 · checksum u64 · last,
 * reached: index, term u53.
 */
const FORMAT: SlotFormat<FileVoteRecord> = {
  version: 2,
  initial: { vote: { term: 0, votedFor: undefined }, mark: undefined, reached: NOWHERE },
  encode: ({ mark, reached, vote }) => {
    const votedFor = vote.votedFor ?? '';
    const bytes = new Uint8Array(8 + textBytes(votedFor) + 3 * 8 + 4 * 8);
    const writer = new ByteWriter(bytes);
    writer.u53(vote.term);
    writeText(writer, votedFor);
    writer.u64(mark?.seed ?? 0n);
    writer.u53(mark?.sequence ?? 0);
    writer.u64(mark?.checksum ?? 0n);
    for (const { index, term } of [mark?.last ?? NOWHERE, reached]) {
      writer.u53(index);
      writer.u53(term);
    }
    return bytes;
  },
  decode: (reader) => {
    const vote = { term: reader.u53(), votedFor: readText(reader) || undefined };
    const seed = reader.u64();
    const sequence = reader.u53();
    const checksum = reader.u64();
    const last = { index: reader.u53(), term: reader.u53() };
    const reached = { index: reader.u53(), term: reader.u53() };
    return { vote, mark: seed === 0n ? undefined : { seed, sequence, checksum, last }, reached };
  },
  advice: (version) =>
    version === 1
      ? 'LevelStorage wrote this data directory: open it with that, or move it with ' +
        '`npx coxswain log convert`'
      : 'A newer release wrote this data directory: open it with that release',
};

export function openVoteFile(place: Omit<SlotPlace, 'name'>): Promise<FileVoteSlots> {
  return SlotFile.open({ ...place, name: 'vote' }, FORMAT);
}
