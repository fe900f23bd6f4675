// One file of the log archive: committed entries without a gap.
//
// magic u64 · checksum u64 of the rest · format u8 · cluster id, cluster instance ID, texts ·
// index of the first entry u53 · from format 2 on: term u53, time u53 and checksum u64 of the
// preceding entry, or zeros; latest purge u53; applied index u53 · entries, as on the wire.
import type { LogEntry } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { ByteReader, ByteWriter } from '../../lib/bytes.ts';
import { loadChecksum } from '../../lib/checksum.ts';
import { readText, textBytes, writeText } from '../../lib/text.ts';
import { sectionOf } from '../frames/entries.ts';
import { readSection } from './stored-section.ts';

/** Identifies an entry. A cluster whose disks were rolled back uses its terms a second time. */
export interface EntryLink extends Pick<LogEntry, 'index' | 'term' | 'timeMs'> {
  /** The checksum of the body. A backup does not know that of its last entry. */
  readonly checksum?: bigint;
}

/** Up to entry `upTo`, the latest purge is entry `index`, or 0 if there was none. */
export interface LatestPurge {
  readonly index: number;
  readonly upTo: number;
}

export interface ArchiveFile {
  readonly clusterId: string;
  /** Empty while the cluster has no instance ID. */
  readonly birth: string;
  /** The entry before the first one. Undefined in format 1, and if that entry was compacted. */
  readonly previous?: EntryLink | undefined;
  /** Undefined in format 1. */
  readonly purge?: LatestPurge | undefined;
  /** At least one. */
  readonly entries: readonly LogEntry[];
}

/** `cwarchiv`. */
const MAGIC = 0x63776172_63686976n;
const PREFIX_BYTES = 8 + 8;
const FORMAT = 2;

export async function linkTo({ body, index, term, timeMs }: LogEntry): Promise<EntryLink> {
  return { index, term, timeMs, checksum: (await loadChecksum())(body, 0n) };
}

export function isSameLink(one: EntryLink, other: EntryLink): boolean {
  const isSameBody = (one.checksum ?? other.checksum) === (other.checksum ?? one.checksum);
  return one.term === other.term && one.timeMs === other.timeMs && isSameBody;
}

export async function encodeArchiveFile(file: ArchiveFile): Promise<Uint8Array> {
  const { birth, clusterId, entries, previous, purge } = file;
  const checksum = await loadChecksum();
  const section = sectionOf(entries);
  const headBytes = PREFIX_BYTES + 1 + textBytes(clusterId) + textBytes(birth) + 6 * 8;
  const bytes = Buffer.allocUnsafeSlow(headBytes + section.bytes);
  const writer = new ByteWriter(bytes, PREFIX_BYTES);
  writer.u8(FORMAT);
  writeText(writer, clusterId);
  writeText(writer, birth);
  writer.u53(entries[0]?.index ?? 0);
  writer.u53(previous?.term ?? 0);
  writer.u53(previous?.timeMs ?? 0);
  writer.u64(previous?.checksum ?? 0n);
  writer.u53(purge?.index ?? 0);
  writer.u53(purge?.upTo ?? 0);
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
  if (format < 1 || format > FORMAT) {
    const message = `${path} has format ${format}; this release reads up to ${FORMAT}`;
    throw new CoxswainError('ERR_STORE_FORMAT', message);
  }
  const [clusterId, birth, first] = [readText(reader), readText(reader), reader.u53()];
  const added = format === 1 ? {} : readAdditions(reader, first - 1);
  const section = reader.bytes(reader.remaining);
  const entries = readSection(section, first, first, Number.MAX_SAFE_INTEGER);
  return { clusterId, birth, ...added, entries };
}

function readAdditions(reader: ByteReader, index: number): Pick<ArchiveFile, 'previous' | 'purge'> {
  const link = { index, term: reader.u53(), timeMs: reader.u53(), checksum: reader.u64() };
  const purge = { index: reader.u53(), upTo: reader.u53() };
  return { previous: link.term === 0 ? undefined : link, purge };
}
