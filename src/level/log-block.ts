// The log on disk is a chain of blocks. Each write stores one LevelDB pair, whatever the write
// contains: the hard state, the base, where the log was truncated, and the entries. One value for
// each write is half the work of a key for each entry.
//
// Each block contains the checksum of the one before, so a block that is missing, old or in another
// place is always noticed. A truncation removes nothing, because the later block counts. Compaction
// removes the oldest blocks.
import type { EntryKind, HardState, LogEntry, LogPosition } from '../contracts/index.ts';
import type { ReplayedRun } from '../disk/index.ts';
import { CoxswainError } from '../errors.ts';
import { ByteReader, ByteWriter, plainView } from '../lib/bytes.ts';
import type { Checksum } from '../lib/checksum.ts';
import { messageOf } from '../lib/error-helpers.ts';
import { readText, textBytes, writeText } from '../lib/text.ts';

export interface BlockHead {
  /** The number of this write in this store, from 1. */
  readonly sequence: number;
  /** The first block that is still needed after this write. It may be this one. */
  readonly oldest: number;
  /** The checksum of the block before. 0 in the first one. */
  readonly previous: bigint;
  readonly hardState: HardState;
  /** The checksum of the store's `meta` at that time. 0 if there is none. */
  readonly meta: bigint;
  readonly base: LogPosition;
  /**
   * The index of its first entry. The block replaces everything from there on, even if it has no
   * entries.
   */
  readonly from: number;
}

/** A decoded block. The bodies of its entries are still in one piece. */
export interface LogBlock extends BlockHead {
  readonly checksum: bigint;
  readonly runs: readonly ReplayedRun[];
  /** The lengths of the bodies, in bytes. */
  readonly sizes: readonly number[];
  readonly bodies: Uint8Array;
}

export interface EncodedBlock {
  readonly bytes: Uint8Array;
  readonly checksum: bigint;
  readonly runs: readonly ReplayedRun[];
}

/** checksum · sequence, oldest · previous · base · term, commit · meta · from · two counts. */
const HEAD_BYTES = 8 + 2 * 8 + 8 + 2 * 8 + 2 * 8 + 8 + 8 + 2 * 4;

/** Encodes blocks into memory that it reuses. A block is valid until the next one is encoded. */
export class BlockEncoder {
  readonly #checksum: Checksum;
  #room: Uint8Array = new Uint8Array(64 * 1024);

  constructor(checksum: Checksum) {
    this.#checksum = checksum;
  }

  encode(head: BlockHead, entries: readonly LogEntry[]): EncodedBlock {
    const runs = runsOf(entries);
    const writer = new ByteWriter(this.#take(bytesOf(head, runs, entries)));
    writer.u64(0n);
    writeHead(writer, head);
    writer.u32(runs.length);
    for (const { count, kind, term, timeMs } of runs) {
      writer.u32(count);
      writer.u53(term);
      writer.u53(timeMs);
      writeText(writer, kind);
    }
    writer.u32(entries.length);
    for (const { body } of entries) writer.u32(body.length);
    for (const { body } of entries) writer.bytes(body);
    const bytes = writer.block();
    const checksum = this.#checksum(bytes.subarray(8), 0n);
    new ByteWriter(bytes).u64(checksum);
    return { bytes, checksum, runs };
  }

  #take(bytes: number): Uint8Array {
    if (bytes > this.#room.length) this.#room = new Uint8Array(Math.max(bytes, 1024 * 1024));
    return this.#room.subarray(0, bytes);
  }
}

/**
 * Throws ERR_STORE_CORRUPT, with the number of the block, unless BlockEncoder wrote these bytes.
 */
export function decodeBlock(sequence: number, value: Uint8Array, checksum: Checksum): LogBlock {
  // LevelDB returns Buffers, whose `slice` does not copy.
  const bytes = plainView(value);
  try {
    const reader = new ByteReader(bytes);
    const expected = reader.u64();
    if (checksum(bytes.subarray(8), 0n) !== expected) throw new Error('its checksum is wrong');
    const block = { checksum: expected, ...readHead(reader), ...readEntries(reader) };
    if (block.sequence !== sequence) throw new Error(`it is block ${block.sequence}`);
    let { from } = block;
    const runs = block.runs.map((run) => {
      from += run.count;
      return { ...run, from: from - run.count };
    });
    return { ...block, runs };
  } catch (cause) {
    const message = `block ${sequence} of the log is damaged: ${messageOf(cause)}`;
    throw new CoxswainError('ERR_STORE_CORRUPT', message, { cause });
  }
}

/** Reads the checksum of the `meta` from a block. The beginning of the block is enough. */
export function metaOf(block: Uint8Array): bigint {
  return readHead(new ByteReader(block, 8)).meta;
}

/** Entries [from, until) of a block that contains them. Their bodies are views of the block. */
export function entriesOf(
  { bodies, from: first, runs, sizes }: LogBlock,
  from: number,
  until: number,
): LogEntry[] {
  const entries: LogEntry[] = [];
  let at = 0;
  for (let index = first; index < from; index++) at += sizes[index - first] ?? 0;
  for (const run of runs) {
    const end = Math.min(run.from + run.count, until);
    for (let index = Math.max(run.from, from); index < end; index++) {
      const size = sizes[index - first] ?? 0;
      const body = bodies.subarray(at, at + size);
      entries.push({ index, term: run.term, timeMs: run.timeMs, kind: run.kind, body });
      at += size;
    }
  }
  return entries;
}

function bytesOf(
  { hardState }: BlockHead,
  runs: readonly ReplayedRun[],
  entries: readonly LogEntry[],
): number {
  let bytes = HEAD_BYTES + textBytes(hardState.votedFor ?? '') + 4 * entries.length;
  for (const { kind } of runs) bytes += 4 + 2 * 8 + textBytes(kind);
  for (const { body } of entries) bytes += body.length;
  return bytes;
}

function writeHead(writer: ByteWriter, head: BlockHead): void {
  const { base, from, hardState, meta, oldest, previous, sequence } = head;
  writer.u53(sequence);
  writer.u53(oldest);
  writer.u64(previous);
  writer.u53(base.index);
  writer.u53(base.term);
  writer.u53(hardState.term);
  writer.u53(hardState.commit);
  writeText(writer, hardState.votedFor ?? '');
  writer.u64(meta);
  writer.u53(from);
}

function readHead(reader: ByteReader): BlockHead {
  const sequence = reader.u53();
  const oldest = reader.u53();
  const previous = reader.u64();
  const base = { index: reader.u53(), term: reader.u53() };
  const term = reader.u53();
  const commit = reader.u53();
  const vote = readText(reader);
  const hardState = { term, votedFor: vote === '' ? undefined : vote, commit };
  const meta = reader.u64();
  const from = reader.u53();
  return { sequence, oldest, previous, hardState, meta, base, from };
}

function readEntries(reader: ByteReader): Pick<LogBlock, 'bodies' | 'runs' | 'sizes'> {
  const runs: ReplayedRun[] = [];
  let total = 0;
  for (let left = reader.count(4 + 2 * 8 + 1); left > 0; left--) {
    const count = reader.u32();
    const term = reader.u53();
    const timeMs = reader.u53();
    runs.push({ from: 0, count, term, timeMs, kind: readText(reader) as EntryKind });
    total += count;
  }
  const sizes = Array.from({ length: reader.count(4) }, () => reader.u32());
  const bytes = sizes.reduce((sum, size) => sum + size, 0);
  if (total !== sizes.length) throw new Error(`it has ${sizes.length} entries, not ${total}`);
  const bodies = reader.bytes(bytes);
  reader.end();
  return { runs, sizes, bodies };
}

function runsOf(entries: readonly LogEntry[]): ReplayedRun[] {
  const runs: { -readonly [key in keyof ReplayedRun]: ReplayedRun[key] }[] = [];
  for (const { index: from, kind, term, timeMs } of entries) {
    const run = runs.at(-1);
    if (run?.term === term && run.timeMs === timeMs && run.kind === kind) run.count++;
    else runs.push({ from, count: 1, term, timeMs, kind });
  }
  return runs;
}
