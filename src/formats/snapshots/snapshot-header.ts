// The header of a snapshot: log time, versions and members at its last entry. That of an
// incremental snapshot also lists the parts before it, and that of a shallow one says how far the
// state machine has stored its own state.
import type { LogPosition, StoredSnapshot } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { ByteReader, ByteWriter, frameError, joinBytes } from '../../lib/bytes.ts';
import { readText, textBytes, writeText } from '../../lib/text.ts';
import type { SnapshotChain, SnapshotHead } from '../../raft/index.ts';
import { decodeMembers, encodeMembers, type MembersEntry } from '../entries/members-entry.ts';

/** Format 2 is used with features 2 only, so members that do not support it never get one. */
const FORMAT = 2;
/** Format 3 is never sent. A release that cannot read a chain refuses the store by this number. */
const CHAINED_FORMAT = 3;
/** Format 4 is never sent either. Earlier releases would take the machine's state to be empty. */
const SHALLOW_FORMAT = 4;
/** format u8 · timeMs u53 · machineVersion u32 · configIndex u53 · [features u32 · wallMs u53]. */
const FIXED_BYTES = 1 + 8 + 4 + 8;
const ADDED_BYTES = 4 + 8;

export interface SnapshotHeader {
  /** `timeMs` of the last entry. */
  readonly timeMs: number;
  /** At least 1. */
  readonly machineVersion: number;
  /** Index of the `members` entry. */
  readonly configIndex: number;
  readonly members: MembersEntry;
  /** Exists only in format 2. */
  readonly added?: AddedFields;
  /** Exists only in format 3: the parts before this one, the oldest first. */
  readonly earlier?: readonly EarlierPart[];
  /** Exists only in format 4: `lastApplied` of the machine, whose state the snapshot lacks. */
  readonly synced?: LogPosition;
}

/** All parts of a chain have the same versions and members, so these are all that differs. */
export interface EarlierPart extends Omit<StoredSnapshot, 'header'> {
  readonly timeMs: number;
  readonly wallMs: number;
}

export interface AddedFields {
  /** Version of the entries that the library itself writes: at least 2. */
  readonly features: number;
  /** The time of day at the last entry. */
  readonly wallMs: number;
}

/**
 * Format 3 is: format u8 · number of earlier parts u32 · those · a header of format 1 or 2.
 * Format 4 is: format u8 · the machine's index u53 · its term u53 · a header of format 1 or 2.
 */
export function encodeSnapshotHeader(header: SnapshotHeader): Uint8Array {
  const { earlier = [], synced } = header;
  if (synced !== undefined) {
    const start = new ByteWriter(new Uint8Array(1 + 2 * 8));
    start.u8(SHALLOW_FORMAT);
    start.u53(synced.index);
    start.u53(synced.term);
    return joinBytes([start.block(), encodeOwn(header)]);
  }
  if (earlier.length === 0) return encodeOwn(header);
  const length = earlier.reduce((sum, { id }) => sum + 5 * 8 + textBytes(id), 1 + 4);
  const writer = new ByteWriter(new Uint8Array(length));
  writer.u8(CHAINED_FORMAT);
  writer.u32(earlier.length);
  for (const { bytes, id, index, term, timeMs, wallMs } of earlier) {
    for (const number of [index, term, bytes, timeMs, wallMs]) writer.u53(number);
    writeText(writer, id);
  }
  return joinBytes([writer.block(), encodeOwn(header)]);
}

/** The fixed fields · the body of a `members` entry. */
function encodeOwn(header: SnapshotHeader): Uint8Array {
  const members = encodeMembers(header.members);
  const { added } = header;
  const bytes = FIXED_BYTES + (added === undefined ? 0 : ADDED_BYTES) + members.length;
  const writer = new ByteWriter(new Uint8Array(bytes));
  writer.u8(added === undefined ? 1 : FORMAT);
  writer.u53(header.timeMs);
  writer.u32(header.machineVersion);
  writer.u53(header.configIndex);
  if (added !== undefined) {
    writer.u32(added.features);
    writer.u53(added.wallMs);
  }
  writer.bytes(members);
  return writer.block();
}

/** Throws ERR_STORE_FORMAT for a newer format, and ERR_FRAME for damaged bytes. */
export function decodeSnapshotHeader(bytes: Uint8Array): SnapshotHeader {
  const reader = new ByteReader(bytes);
  const format = reader.u8();
  if (format > SHALLOW_FORMAT) {
    const message = `a snapshot of format ${format}; this build reads up to ${SHALLOW_FORMAT}`;
    throw new CoxswainError('ERR_STORE_FORMAT', message);
  }
  if (format === SHALLOW_FORMAT) {
    const synced = { index: reader.u53(), term: reader.u53() };
    return { ...readOwn(reader, reader.u8()), synced };
  }
  if (format !== CHAINED_FORMAT) return readOwn(reader, format);
  const earlier: EarlierPart[] = [];
  for (let left = reader.u32(); left > 0; left--) {
    const index = reader.u53();
    const term = reader.u53();
    const length = reader.u53();
    const timeMs = reader.u53();
    const wallMs = reader.u53();
    earlier.push({ id: readText(reader), index, term, bytes: length, timeMs, wallMs });
  }
  if (earlier.length === 0) throw frameError('an incremental snapshot without earlier parts');
  return { ...readOwn(reader, reader.u8()), earlier };
}

function readOwn(reader: ByteReader, format: number): SnapshotHeader {
  if (format === 0 || format > FORMAT) throw frameError(`a snapshot of format ${format}`);
  const timeMs = reader.u53();
  const machineVersion = reader.u32();
  const configIndex = reader.u53();
  const added = format === 1 ? {} : { added: readAdded(reader) };
  if (machineVersion === 0) throw frameError('a machine of version 0');
  if (configIndex === 0) throw frameError('a snapshot without members');
  const members = decodeMembers(reader.bytes(reader.remaining));
  return { timeMs, machineVersion, configIndex, members, ...added };
}

function readAdded(reader: ByteReader): AddedFields {
  const added = { features: reader.u32(), wallMs: reader.u53() };
  if (added.features <= 1)
    throw frameError(`a snapshot of format 2 with features ${added.features}`);
  return added;
}

/** The description of a snapshot that the core uses. Throws like `decodeSnapshotHeader`. */
export function headOf({ bytes, header, id, index, term }: StoredSnapshot): SnapshotHead {
  const { configIndex, earlier = [], members, synced, timeMs } = decodeSnapshotHeader(header);
  const config = { index: configIndex, config: members.config };
  const head = { id, index, term, timeMs, bytes, config };
  if (synced !== undefined) return { ...head, isShallow: true };
  const [base, ...changes] = earlier;
  if (base === undefined) return head;
  const changedBytes = changes.reduce((sum, part) => sum + part.bytes, bytes);
  const chain: SnapshotChain = { base, parts: earlier.length + 1, changedBytes };
  return { ...head, chain };
}
