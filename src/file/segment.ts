// A segment is a file of the log: a header, and then records. A new one begins where the one before
// had ended, and says where that was. What lies behind that place never counts again.
import { CoxswainError } from '../errors.ts';
import { ByteReader, ByteWriter } from '../lib/bytes.ts';
import type { Checksum } from '../lib/checksum.ts';
import { ALIGNMENT, type ChainLink, type LogRecord, readRecord } from './record.ts';

export interface SegmentHeader {
  /** A random number of the folder, so that a file from another one is recognised. */
  readonly store: bigint;
  /** Segments are numbered from 1, without gaps. */
  readonly number: number;
  /** A random number, with which the checksums of its records begin. */
  readonly seed: bigint;
  /** The last record of the segment before, and the place behind it. */
  readonly before: ChainLink & { readonly end: number };
}

/** A block of the disk, so that a record never shares one with the header. */
export const HEADER_BYTES = 4096;

/** `cwsegmnt`. */
const MAGIC = 0x63777365_676d6e74n;
const FORMAT = 1;
const STORE_AT = 8 + 8 + 1;
const SEED_AT = STORE_AT + 8 + 8;

/**
 * magic u64 · checksum u64 of the rest · format u8 · store u64 · number u53 · seed u64 · before.
 */
export function encodeHeader(header: SegmentHeader, checksum: Checksum): Uint8Array {
  const { before, number, seed, store } = header;
  const bytes = new Uint8Array(HEADER_BYTES);
  const writer = new ByteWriter(bytes);
  writer.u64(MAGIC);
  writer.u64(0n);
  writer.u8(FORMAT);
  writer.u64(store);
  writer.u53(number);
  writer.u64(seed);
  writer.u53(before.sequence);
  writer.u64(before.checksum);
  writer.u53(before.end);
  new ByteWriter(bytes.subarray(8)).u64(checksum(bytes.subarray(16), 0n));
  return bytes;
}

/**
 * Undefined if the header is incomplete or damaged. Throws ERR_STORE_FORMAT for that of a newer
 * release.
 */
export function decodeHeader(bytes: Uint8Array, checksum: Checksum): SegmentHeader | undefined {
  if (bytes.length < HEADER_BYTES) return undefined;
  const reader = new ByteReader(bytes);
  if (reader.u64() !== MAGIC) return undefined;
  if (reader.u64() !== checksum(bytes.subarray(16, HEADER_BYTES), 0n)) return undefined;
  const format = reader.u8();
  if (format !== FORMAT) {
    const message = `a segment of the log has format ${format}; this release reads ${FORMAT}`;
    throw new CoxswainError('ERR_STORE_FORMAT', message);
  }
  const store = reader.u64();
  const number = reader.u53();
  const seed = reader.u64();
  const before = { sequence: reader.u53(), checksum: reader.u64(), end: reader.u53() };
  return { store, number, seed, before };
}

/**
 * Rebuilds a damaged header from the first record of the file. The checksum of that record shows
 * whether the seed is right: the one in the damaged header, or else the one in `known`.
 */
export function rebuildHeader(
  file: Uint8Array,
  known: { number: number; store: bigint | undefined; seed: bigint | undefined },
  checksum: Checksum,
): SegmentHeader | undefined {
  if (file.length < HEADER_BYTES) return undefined;
  const { number, store = new ByteReader(file, STORE_AT).u64() } = known;
  const stored = new ByteReader(file, SEED_AT).u64();
  for (const seed of [stored, known.seed ?? stored]) {
    const first = readRecord(file, HEADER_BYTES, seed, checksum);
    if (first === undefined || first === 'more') continue;
    const before = { sequence: first.sequence - 1, checksum: first.previous, end: 0 };
    return { store, number, seed, before };
  }
  return undefined;
}

export interface RecordScan {
  readonly bytes: Uint8Array;
  readonly seed: bigint;
  /** The record before the first one. */
  readonly last: ChainLink;
  /** The number of the last record to read. */
  readonly until: number;
}

/**
 * Reads records that follow each other, until one is missing, damaged or from another place.
 * Returns true if the bytes end before the next one does.
 */
export function scanRecords(
  { bytes, last: before, seed, until }: RecordScan,
  checksum: Checksum,
  visit: (record: LogRecord, at: number) => void,
): boolean {
  let last = before;
  for (let at = 0; last.sequence < until;) {
    const record = readRecord(bytes, at, seed, checksum);
    if (record === 'more') return true;
    if (record === undefined) return false;
    if (record.sequence !== last.sequence + 1 || record.previous !== last.checksum) return false;
    visit(record, at);
    last = record;
    at = record.end;
  }
  return false;
}

/**
 * Looks for a record behind the end of the sound ones, the last of which has the number `last`. A
 * write begins only when the one before is durable. So if there is one, the bytes before it were
 * damaged later. Without one, they are a write that was never finished.
 */
export function findBeyond(
  bytes: Uint8Array,
  last: number,
  seed: bigint,
  checksum: Checksum,
): { readonly record: LogRecord; readonly at: number } | undefined {
  for (let at = 0; at < bytes.length; at += ALIGNMENT) {
    // Nearly everything here is zeros.
    if (bytes[at] === 0) continue;
    const record = readRecord(bytes, at, seed, checksum);
    if (record === undefined || record === 'more') continue;
    // The unfinished write may have had several records, of which a later one is whole.
    if (record.sequence > last + 1 && !record.isJoined) return { record, at };
  }
  return undefined;
}
