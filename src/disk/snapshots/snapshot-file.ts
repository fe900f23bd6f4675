// The file format of a snapshot: a head, which says what it is and how much of it is stored, then
// the content. Only the length of the content is checked here. Its checksums are checked when it is
// used.
import { join } from 'node:path';
import type { SnapshotInfo, StoredSnapshot } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { ByteReader, ByteWriter } from '../../lib/bytes.ts';
import type { Checksum } from '../../lib/checksum.ts';
import { readText, textBytes, writeText } from '../../lib/text.ts';
import { damaged, readError } from '../disk-error.ts';
import type { Files, OpenFile } from '../system.ts';

/** Where snapshots are stored, and how they are written. */
export interface SnapshotPlace {
  readonly folder: string;
  readonly files: Files;
  readonly checksum: Checksum;
  /** A file is synced whenever so many bytes were added to it. */
  readonly syncBytes: number;
}

export interface FileHead {
  readonly snapshot: StoredSnapshot;
  /** The number of bytes that were durable when the head was written. */
  readonly stored: number;
  /** The number of this snapshot among those that were completed in this folder. 0: incomplete. */
  readonly arrival: number;
}

/** `coxswain` in ASCII. */
const MAGIC = 0x636f_7873_7761_696en;
/** The beginning of every format: magic u64 · checksum u64 · bytes u32. */
const PREFIX_BYTES = 8 + 8 + 4;
/** The checksum covers everything behind it. */
const CHECKED_FROM = 8 + 8;
const FORMAT_VERSION = 1;
/** Longer than a head in any format. */
const MAX_HEAD_BYTES = 256 * 1024;
/** The content is read in pieces of this length. */
const PIECE_BYTES = 256 * 1024;

/** The length of the head, behind which the content begins. */
export function headBytes({ header, id }: SnapshotInfo): number {
  return PREFIX_BYTES + 1 + 5 * 8 + textBytes(id) + header.length;
}

/** The prefix · format u8 · arrival, stored, index, term, bytes u53 · id · header. */
export function encodeHead(
  { arrival, snapshot, stored }: FileHead,
  checksum: Checksum,
): Uint8Array {
  const head = new Uint8Array(headBytes(snapshot));
  const writer = new ByteWriter(head);
  writer.u64(MAGIC);
  writer.u64(0n);
  writer.u32(head.length);
  writer.u8(FORMAT_VERSION);
  writer.u53(arrival);
  writer.u53(stored);
  writer.u53(snapshot.index);
  writer.u53(snapshot.term);
  writer.u53(snapshot.bytes);
  writeText(writer, snapshot.id);
  writer.bytes(snapshot.header);
  new ByteWriter(head.subarray(8)).u64(checksum(head.subarray(CHECKED_FROM), 0n));
  return head;
}

/** Rejects with ERR_STORE_CORRUPT or ERR_STORE_FORMAT, naming the file. */
export async function readHead(
  file: OpenFile,
  path: string,
  checksum: Checksum,
): Promise<FileHead> {
  const bytes = await file.read(0, MAX_HEAD_BYTES);
  if (bytes.length < PREFIX_BYTES) throw damagedFile(path, `it has only ${bytes.length} bytes`);
  const prefix = new ByteReader(bytes);
  if (prefix.u64() !== MAGIC) throw damagedFile(path, 'it does not begin like a snapshot');
  const expected = prefix.u64();
  const end = prefix.u32();
  if (end <= PREFIX_BYTES || checksum(bytes.subarray(CHECKED_FROM, end), 0n) !== expected) {
    throw damagedFile(path, 'the checksum of its head is wrong');
  }
  const reader = new ByteReader(bytes.subarray(PREFIX_BYTES, end));
  const version = reader.u8();
  if (version !== FORMAT_VERSION) {
    const message = `${path} has format version ${version}; this release reads ${FORMAT_VERSION}`;
    throw new CoxswainError('ERR_STORE_FORMAT', message);
  }
  const arrival = reader.u53();
  const stored = reader.u53();
  const index = reader.u53();
  const term = reader.u53();
  const length = reader.u53();
  const id = readText(reader);
  // Copied, because a view would keep everything that was read in memory.
  const header = new Uint8Array(reader.bytes(reader.remaining));
  return { snapshot: { id, index, term, header, bytes: length }, stored, arrival };
}

/** Reads bytes [from, until) of the file in pieces. */
export async function* readPieces(
  file: OpenFile,
  path: string,
  from: number,
  until: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  for (let at = from; at < until;) {
    const piece = await file.read(at, Math.min(until - at, PIECE_BYTES)).catch((cause) => {
      throw readError(`read ${path}`, cause);
    });
    if (piece.length === 0) throw damagedFile(path, `it ends at byte ${at} instead of ${until}`);
    at += piece.length;
    yield piece;
  }
}

/** A complete snapshot whose file was opened and checked. */
export interface OpenSnapshot {
  readonly path: string;
  readonly file: OpenFile;
  readonly head: FileHead;
}

/** Rejects with ERR_STORE_CORRUPT, ERR_STORE_FORMAT or the system's error. */
export async function openSnapshot(
  { checksum, files, folder }: SnapshotPlace,
  name: string,
  id: string,
): Promise<OpenSnapshot> {
  const path = join(folder, name);
  const file = await files.open(path, 'read');
  try {
    const head = await readHead(file, path, checksum);
    const { snapshot } = head;
    if (snapshot.id !== id) throw damagedFile(path, `it contains snapshot ${snapshot.id}`);
    const size = await file.size();
    const expected = headBytes(snapshot) + snapshot.bytes;
    if (size !== expected) throw damagedFile(path, `it has ${size} bytes instead of ${expected}`);
    return { path, file, head };
  } catch (cause) {
    await file.close();
    throw cause;
  }
}

function damagedFile(path: string, what: string): CoxswainError {
  return damaged(`${path} is damaged: ${what}`);
}
