// One file of the log archive: committed entries without a gap.
//
// magic u64 · checksum u64 of the rest · format u8 · cluster id, cluster instance ID, texts ·
// index of the first entry u53 · entries, as on the wire.
import type { LogEntry } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { ByteReader, ByteWriter } from '../../lib/bytes.ts';
import { loadChecksum } from '../../lib/checksum.ts';
import { readText, textBytes, writeText } from '../../lib/text.ts';
import { sectionOf } from '../frames/entries.ts';
import { readSection } from './stored-section.ts';

export interface ArchiveFile {
  readonly clusterId: string;
  /** Empty while the cluster has no instance ID. */
  readonly birth: string;
  /** At least one. */
  readonly entries: readonly LogEntry[];
}

/** `cwarchiv`. */
const MAGIC = 0x63776172_63686976n;
const PREFIX_BYTES = 8 + 8;
const FORMAT = 1;

export async function encodeArchiveFile(file: ArchiveFile): Promise<Uint8Array> {
  const { birth, clusterId, entries } = file;
  const checksum = await loadChecksum();
  const section = sectionOf(entries);
  const headBytes = PREFIX_BYTES + 1 + textBytes(clusterId) + textBytes(birth) + 8;
  const bytes = Buffer.allocUnsafeSlow(headBytes + section.bytes);
  const writer = new ByteWriter(bytes, PREFIX_BYTES);
  writer.u8(FORMAT);
  writeText(writer, clusterId);
  writeText(writer, birth);
  writer.u53(entries[0]?.index ?? 0);
  section.write(writer);
  const prefix = new ByteWriter(bytes);
  prefix.u64(MAGIC);
  prefix.u64(checksum(bytes.subarray(PREFIX_BYTES), 0n));
  return bytes;
}

/** The bodies are views. Rejects with ERR_STORE_CORRUPT or ERR_STORE_FORMAT, naming `path`. */
export async function decodeArchiveFile(bytes: Uint8Array, path: string): Promise<ArchiveFile> {
  const checksum = await loadChecksum();
  const reader = new ByteReader(bytes);
  const isSound =
    bytes.length > PREFIX_BYTES &&
    reader.u64() === MAGIC &&
    reader.u64() === checksum(bytes.subarray(PREFIX_BYTES), 0n);
  if (!isSound) throw new CoxswainError('ERR_STORE_CORRUPT', `${path} is damaged`);
  const format = reader.u8();
  if (format !== FORMAT) {
    const message = `${path} has format ${format}; this release reads ${FORMAT}`;
    throw new CoxswainError('ERR_STORE_FORMAT', message);
  }
  const [clusterId, birth, first] = [readText(reader), readText(reader), reader.u53()];
  const section = reader.bytes(reader.remaining);
  return { clusterId, birth, entries: readSection(section, first, first, Number.MAX_SAFE_INTEGER) };
}
