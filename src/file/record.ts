// One write of the log, as it is in a segment. It is one record, so it is there as a whole or not
// at all.
//
// Each record has the checksum of the one before, so none can be missing, older or in another place
// without being noticed. Its own checksum is seeded with a random number of the segment. So it is
// never taken for a record that was on the same part of the disk before, or that is a copy inside a
// command.
//
// magic u32 · length u32 · checksum u64 of the rest · sequence u53 · previous u64 · group u32,
// which is 0 · flags u32 · term, commit u53 · base: index, term u53 · vote, text · from u53 · term
// of the entry before u53 · count u32 · length of the meta u32 · meta · format of the entries u8 ·
// entries, as on the wire. Zeros follow up to a multiple of 8.
import type { HardState, LogPosition } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import type { Section } from '../formats/index.ts';
import { ByteReader, ByteWriter } from '../lib/bytes.ts';
import type { Checksum } from '../lib/checksum.ts';
import { readText, textBytes, writeText } from '../lib/text.ts';

/** A place in the chain of records. */
export interface ChainLink {
  /** The number of the record in this store, from 1. 0: there is none. */
  readonly sequence: number;
  readonly checksum: bigint;
}

export interface RecordHead {
  readonly sequence: number;
  /** The checksum of the record before; 0 for the first one of a store. */
  readonly previous: bigint;
  /** It was written in one call with the record before, which may be unfinished as well. */
  readonly isJoined: boolean;
  readonly hardState: HardState;
  readonly base: LogPosition;
  /** The record replaces all entries from this index on, even if it has none. */
  readonly from: number;
  /** The term of the entry before that. */
  readonly termBefore: number;
  /** The number of entries. */
  readonly count: number;
}

export interface RecordContent {
  readonly meta: Uint8Array | undefined;
  readonly entries: Section;
}

/** A record that was read. Its bytes are views. */
export interface LogRecord extends RecordHead {
  readonly meta: Uint8Array | undefined;
  /** The entries as members send them. */
  readonly entries: Uint8Array;
  readonly checksum: bigint;
  /** The place behind it, where the next one begins. */
  readonly end: number;
}

/** Records begin at multiples of it. */
export const ALIGNMENT = 8;

/** `cwL1`. */
const MAGIC = 0x63774c31;
const PREFIX_BYTES = 4 + 4 + 8;
const HEAD_BYTES = PREFIX_BYTES + 8 + 8 + 4 + 4 + 2 * 8 + 2 * 8 + 8 + 8 + 4 + 4 + 1;
const META = 1;
const JOINED = 2;
/** That of the messages between members, which entries have in common with records. */
const ENTRIES_FORMAT = 1;

export function recordBytes({ hardState }: RecordHead, { entries, meta }: RecordContent): number {
  const bytes =
    HEAD_BYTES + textBytes(hardState.votedFor ?? '') + (meta?.length ?? 0) + entries.bytes;
  return aligned(bytes);
}

/**
 * Writes a record to the beginning of `target`, which has room for `recordBytes`. Returns its
 * checksum.
 */
export function writeRecord(
  target: Uint8Array,
  head: RecordHead,
  { entries, meta }: RecordContent,
  seed: bigint,
  checksum: Checksum,
): bigint {
  const { base, count, from, hardState, isJoined, previous, sequence, termBefore } = head;
  const writer = new ByteWriter(target, PREFIX_BYTES);
  writer.u53(sequence);
  writer.u64(previous);
  writer.u32(0);
  writer.u32((meta === undefined ? 0 : META) | (isJoined ? JOINED : 0));
  writer.u53(hardState.term);
  writer.u53(hardState.commit);
  writer.u53(base.index);
  writer.u53(base.term);
  writeText(writer, hardState.votedFor ?? '');
  writer.u53(from);
  writer.u53(termBefore);
  writer.u32(count);
  writer.u32(meta?.length ?? 0);
  if (meta !== undefined) writer.bytes(meta);
  writer.u8(ENTRIES_FORMAT);
  entries.write(writer);
  const { length } = writer.block();
  target.fill(0, length, aligned(length));
  const prefix = new ByteWriter(target);
  prefix.u32(MAGIC);
  prefix.u32(length);
  const sum = checksum(target.subarray(PREFIX_BYTES, length), seed);
  prefix.u64(sum);
  return sum;
}

/**
 * Returns the record at `at`. Undefined if there is none, or a damaged one. `more`: the bytes end
 * before it does.
 */
export function readRecord(
  bytes: Uint8Array,
  at: number,
  seed: bigint,
  checksum: Checksum,
): LogRecord | 'more' | undefined {
  if (bytes.length - at < PREFIX_BYTES) return 'more';
  const prefix = new ByteReader(bytes, at);
  if (prefix.u32() !== MAGIC) return undefined;
  const length = prefix.u32();
  const sum = prefix.u64();
  if (length < HEAD_BYTES) return undefined;
  if (length > bytes.length - at) return 'more';
  const content = bytes.subarray(at + PREFIX_BYTES, at + length);
  if (checksum(content, seed) !== sum) return undefined;
  return { ...readContent(new ByteReader(content)), checksum: sum, end: aligned(at + length) };
}

/** The checksum is right, so anything unknown was written by a newer release. */
function readContent(reader: ByteReader): Omit<LogRecord, 'checksum' | 'end'> {
  const sequence = reader.u53();
  const previous = reader.u64();
  const group = reader.u32();
  const flags = reader.u32();
  const term = reader.u53();
  const commit = reader.u53();
  const base = { index: reader.u53(), term: reader.u53() };
  const vote = readText(reader);
  const from = reader.u53();
  const termBefore = reader.u53();
  const count = reader.u32();
  const meta = reader.bytes(reader.u32());
  const format = reader.u8();
  if (group !== 0 || flags > (META | JOINED) || format !== ENTRIES_FORMAT) {
    const message = 'a newer release wrote this log: open it with that release';
    throw new CoxswainError('ERR_STORE_FORMAT', message);
  }
  return {
    sequence,
    previous,
    isJoined: (flags & JOINED) > 0,
    hardState: { term, votedFor: vote === '' ? undefined : vote, commit },
    base,
    from,
    termBefore,
    count,
    meta: (flags & META) > 0 ? meta : undefined,
    entries: reader.bytes(reader.remaining),
  };
}

function aligned(bytes: number): number {
  return Math.ceil(bytes / ALIGNMENT) * ALIGNMENT;
}
