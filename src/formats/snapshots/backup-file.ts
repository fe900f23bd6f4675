// A backup of a running member in one file: a head, and then its latest snapshot, which has all of
// its state. The blocks of the snapshot have checksums of their own.
import type { HardState, SnapshotInfo } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { ByteReader, ByteWriter } from '../../lib/bytes.ts';
import { loadChecksum } from '../../lib/checksum.ts';
import { readText, textBytes, writeText } from '../../lib/text.ts';
import { BACKUP, decodeIdentity, encodeIdentity, type StoreIdentity } from '../identity.ts';

export interface BackupHead {
  readonly identity: StoreIdentity;
  readonly hardState: HardState;
  readonly snapshot: SnapshotInfo;
}

/** `cwbackup`. */
const MAGIC = 0x63776261_636b7570n;
/** magic u64 · bytes u32 · checksum u64 of the rest. */
const PREFIX_BYTES = 8 + 4 + 8;
const FORMAT = 1;
/** A head has the members of the cluster twice at most. */
const MAX_HEAD_BYTES = 1024 * 1024;

/** What a backup has in place of the member's identity and vote: no member can run on it. */
export function backupOf(
  identity: StoreIdentity,
  term: number,
  snapshot: SnapshotInfo,
): BackupHead {
  const { header, id, index } = snapshot;
  return {
    identity: { ...identity, incarnation: BACKUP },
    hardState: { term, votedFor: undefined, commit: index },
    snapshot: { id, index, term: snapshot.term, header },
  };
}

/** Prefix · format u8 · term, index, term of the snapshot u53 · its id · two lengths u32 · both. */
export async function encodeBackupHead(head: BackupHead): Promise<Uint8Array> {
  const { hardState, snapshot } = head;
  const identity = encodeIdentity(head.identity);
  const { header, id, index, term } = snapshot;
  const fixed = PREFIX_BYTES + 1 + 3 * 8 + 2 * 4;
  const bytes = new Uint8Array(fixed + textBytes(id) + header.length + identity.length);
  const writer = new ByteWriter(bytes);
  writer.u64(MAGIC);
  writer.u32(bytes.length);
  writer.u64(0n);
  writer.u8(FORMAT);
  writer.u53(hardState.term);
  writer.u53(index);
  writer.u53(term);
  writeText(writer, id);
  for (const part of [header, identity]) {
    writer.u32(part.length);
    writer.bytes(part);
  }
  const checksum = await loadChecksum();
  new ByteWriter(bytes.subarray(12)).u64(checksum(bytes.subarray(PREFIX_BYTES), 0n));
  return bytes;
}

/** The length of the head with which a file begins. Undefined if it is no backup. */
export function backupHeadBytes(start: Uint8Array): number | undefined {
  if (start.length < PREFIX_BYTES) return undefined;
  const reader = new ByteReader(start);
  if (reader.u64() !== MAGIC) return undefined;
  const bytes = reader.u32();
  return bytes <= PREFIX_BYTES || bytes > MAX_HEAD_BYTES ? undefined : bytes;
}

/** Throws ERR_STORE_CORRUPT or ERR_STORE_FORMAT. `bytes` is the whole head. */
export async function decodeBackupHead(bytes: Uint8Array): Promise<BackupHead> {
  const checksum = await loadChecksum();
  const expected = new ByteReader(bytes, 12).u64();
  const content = bytes.subarray(PREFIX_BYTES);
  if (bytes.length !== backupHeadBytes(bytes) || checksum(content, 0n) !== expected) {
    throw new CoxswainError('ERR_STORE_CORRUPT', 'the head of the backup is damaged');
  }
  const reader = new ByteReader(content);
  const format = reader.u8();
  if (format !== FORMAT) {
    const message = `the backup has format ${format}; this release reads ${FORMAT}`;
    throw new CoxswainError('ERR_STORE_FORMAT', message);
  }
  const hardTerm = reader.u53();
  const index = reader.u53();
  const term = reader.u53();
  const id = readText(reader);
  const header = Uint8Array.from(reader.bytes(reader.u32()));
  const identity = decodeIdentity(reader.bytes(reader.u32()));
  return backupOf(identity, hardTerm, { id, index, term, header });
}
