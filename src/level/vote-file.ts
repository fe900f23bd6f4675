// Stores the term, the vote, and how much of the log is durable, in a file beside the log. It is
// written before the log. So a log that is ahead of it, or ends before the durable part, was lost,
// shortened or replaced by an old copy.
//
// It also remembers if LevelDB has dropped damaged records, which LevelDB reports only once or
// twice.

import type { HardState } from '../contracts/index.ts';
import { type Files, SlotFile, type SlotFormat } from '../disk/index.ts';
import { ByteWriter } from '../lib/bytes.ts';
import type { Checksum } from '../lib/checksum.ts';
import { textStart } from '../lib/clip.ts';
import { readText, textBytes, writeText } from '../lib/text.ts';

/** The last block of the log that is known to be durable. Sequence 0: there is none. */
export interface DurableBlock {
  readonly sequence: number;
  readonly checksum: bigint;
}

export interface LevelVoteRecord {
  readonly vote: Pick<HardState, 'term' | 'votedFor'>;
  readonly mark: DurableBlock;
  /** LevelDB's message about entries that it has dropped. Empty if there was none. */
  readonly damage: string;
}

export type LevelVoteSlots = SlotFile<LevelVoteRecord>;

/** The longest message about damage, in characters. */
const MAX_DAMAGE = 60;

/** Term u53 · vote · mark u53 u64 · damage. */
const FORMAT: SlotFormat<LevelVoteRecord> = {
  version: 1,
  initial: {
    vote: { term: 0, votedFor: undefined },
    mark: { sequence: 0, checksum: 0n },
    damage: '',
  },
  encode: ({ damage, mark, vote }) => {
    const text = textStart(damage, MAX_DAMAGE);
    const votedFor = vote.votedFor ?? '';
    const bytes = new Uint8Array(8 + textBytes(votedFor) + 2 * 8 + textBytes(text));
    const writer = new ByteWriter(bytes);
    writer.u53(vote.term);
    writeText(writer, votedFor);
    writer.u53(mark.sequence);
    writer.u64(mark.checksum);
    writeText(writer, text);
    return bytes;
  },
  decode: (reader) => {
    const vote = { term: reader.u53(), votedFor: readText(reader) || undefined };
    const mark = { sequence: reader.u53(), checksum: reader.u64() };
    return { vote, mark, damage: readText(reader) };
  },
  advice: (version) =>
    version === 2
      ? 'FileStorage wrote this data directory: open it with that'
      : 'A newer release wrote this data directory: open it with that release',
};

export function openVoteFile(
  folder: string,
  files: Files,
  checksum: Checksum,
): Promise<LevelVoteSlots> {
  return SlotFile.open({ folder, name: 'vote', files, checksum }, FORMAT);
}
