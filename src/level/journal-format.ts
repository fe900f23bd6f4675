// The format of LevelDB's journals: its log of writes, and its MANIFEST. It tells a write that a
// power cut left incomplete from one that was damaged later. LevelDB itself does not: it drops
// both, with everything that follows in the same block.
import { findWrongByte, leveldbChecksum } from './leveldb-checksum.ts';

/** No piece of a record crosses the end of such a block. */
const BLOCK_BYTES = 32 * 1024;
/** checksum u32 · length u16 · kind u8 */
const HEAD_BYTES = 7;
/** The kinds of pieces. A record is one whole piece, or a first one, others (3) and a last one. */
const [WHOLE, FIRST, LAST] = [1, 2, 4];
/** A disk writes a sector completely or not at all. */
const SECTOR_BYTES = 512;

export interface Journal {
  /** The written records, in order, up to the first one that is not sound. */
  readonly records: readonly Buffer[];
  /** Where the first unsound record begins, or the length of the file if all are sound. */
  readonly end: number;
  /** Where the first unsound piece of that record begins. */
  readonly wrongAt: number;
}

export function readJournal(bytes: Buffer): Journal {
  const records: Buffer[] = [];
  let parts: Buffer[] = [];
  let at = 0;
  let end = 0;
  while (at < bytes.length) {
    const left = BLOCK_BYTES - (at % BLOCK_BYTES);
    if (left < HEAD_BYTES) {
      at += left;
      continue;
    }
    const piece = readPiece(bytes, at);
    if (piece === undefined || isFirst(piece.kind) !== (parts.length === 0)) {
      return { records, end, wrongAt: at };
    }
    at = piece.until;
    parts.push(piece.content);
    if (piece.kind !== WHOLE && piece.kind !== LAST) continue;
    records.push(parts.length === 1 ? piece.content : Buffer.concat(parts));
    parts = [];
    end = at;
  }
  return { records, end: parts.length === 0 ? bytes.length : end, wrongAt: bytes.length };
}

interface JournalFragment {
  readonly kind: number;
  readonly content: Buffer;
  readonly until: number;
}

/** Undefined if there is no sound piece. */
function readPiece(bytes: Buffer, at: number): JournalFragment | undefined {
  const from = at + HEAD_BYTES;
  if (from > bytes.length) return undefined;
  const until = from + bytes.readUInt16LE(at + 4);
  const kind = bytes[from - 1] ?? 0;
  if (until > endOfBlock(bytes, at) || kind < WHOLE || kind > LAST) return undefined;
  if (leveldbChecksum(bytes, from - 1, until) !== bytes.readUInt32LE(at)) return undefined;
  return { kind, content: bytes.subarray(from, until), until };
}

function isFirst(kind: number): boolean {
  return kind === WHOLE || kind === FIRST;
}

function endOfBlock(bytes: Buffer, at: number): number {
  return Math.min(bytes.length, at - (at % BLOCK_BYTES) + BLOCK_BYTES);
}

/**
 * Returns whether the data behind the sound records is a write that was never finished because the
 * power failed. Its sectors then hold what was there before: zeros or anything else, even old
 * journals.
 *
 * The write was finished, and damaged later, in two cases. Either a later write follows, since a
 * write only begins when the one before it is durable. Or everything is right except for one byte.
 * `isLater` is asked whether the beginning of a record belongs to a later write.
 */
export function isUnfinished(
  bytes: Buffer,
  { end, wrongAt }: Journal,
  isLater: (content: Buffer, distance: number) => boolean,
): boolean {
  for (let at = end + 1; at + HEAD_BYTES < bytes.length; at++) {
    if (!isFirst(bytes[at + HEAD_BYTES - 1] ?? 0)) continue;
    const until = at + HEAD_BYTES + bytes.readUInt16LE(at + 4);
    if (until > endOfBlock(bytes, at)) continue;
    // The checksum comes last, because it takes longest.
    if (!isLater(bytes.subarray(at + HEAD_BYTES, until), at - end)) continue;
    if (readPiece(bytes, at) !== undefined) return false;
  }
  return !isNearlySound(bytes, wrongAt);
}

function isNearlySound(bytes: Buffer, at: number): boolean {
  const from = at + HEAD_BYTES - 1;
  if (from >= bytes.length) return false;
  const expected = bytes.readUInt32LE(at);
  const most = endOfBlock(bytes, at);
  const until = from + 1 + bytes.readUInt16LE(at + 4);
  // Only its length is wrong.
  if (until !== most && leveldbChecksum(bytes, from, most) === expected) return true;
  if (until > most) return false;
  const wrong = findWrongByte(bytes, from, until, expected) ?? findWrongInHead(bytes, at, until);
  if (wrong === undefined) return false;
  // One wrong byte is no damage if it is all that its sector has of the record, or if the sector
  // was never written.
  const sector = wrong - (wrong % SECTOR_BYTES);
  const part = bytes.subarray(Math.max(sector, at), Math.min(sector + SECTOR_BYTES, until));
  return part.length > 1 && part.some((byte) => byte !== 0);
}

/** Finds the only wrong byte if it is in the checksum itself. */
function findWrongInHead(bytes: Buffer, at: number, until: number): number | undefined {
  const actual = Buffer.alloc(4);
  actual.writeUInt32LE(leveldbChecksum(bytes, at + HEAD_BYTES - 1, until));
  const wrong = [0, 1, 2, 3].filter((place) => actual[place] !== bytes[at + place]);
  return wrong.length === 1 ? at + (wrong[0] ?? 0) : undefined;
}
