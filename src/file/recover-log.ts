// Finds out what the files of a log hold: which of the records that were ever confirmed are sound,
// and where others are damaged. It never guesses, and changes nothing.
import { CoxswainError } from '../errors.ts';
import type { Checksum } from '../lib/checksum.ts';
import type { ChainLink, LogRecord } from './record.ts';
import {
  decodeHeader,
  findBeyond,
  HEADER_BYTES,
  rebuildHeader,
  type SegmentHeader,
  scanRecords,
} from './segment.ts';

export interface SegmentFile {
  /** It begins with the number of the segment. */
  readonly name: string;
  /** The length of the file. */
  readonly bytes: number;
  /** Returns fewer than `count` bytes only at the end of the file. */
  readonly read: (at: number, count: number) => Promise<Uint8Array>;
}

/** What was written beside the log about the last record that is known to be durable. */
export interface RecoveryMark extends ChainLink {
  /** The seed of the segment that was the newest one. */
  readonly seed: bigint;
}

export interface RecoveredSegment {
  readonly name: string;
  readonly header: SegmentHeader;
  /** Where its last record begins; `end` if it has none. */
  readonly lastAt: number;
  /** The place behind its last record. */
  readonly end: number;
}

export interface RecoveredLog {
  readonly segments: readonly RecoveredSegment[];
  readonly last: ChainLink;
}

/** Is called for each record, in order, with its segment and its place there. */
export type RecordVisitor = (record: LogRecord, segment: SegmentHeader, at: number) => void;

export interface LogDamage {
  /** What is damaged. It names the file. */
  readonly problem: string;
  /** True if records are lost between the last one that was visited and the next one. */
  readonly isGap: boolean;
}

/** Is called for each damage, between the records around it. Reading goes on unless it throws. */
export type DamageVisitor = (damage: LogDamage) => void;

interface FoundSegment {
  readonly file: SegmentFile;
  /** Undefined if it is damaged, and could not be rebuilt. */
  readonly header: SegmentHeader | undefined;
  readonly isRebuilt: boolean;
}

const NOTHING: ChainLink = { sequence: 0, checksum: 0n };
/** How much is read at a time, unless a record is longer. In between, other work goes on. */
const WINDOW_BYTES = 4 * 1024 * 1024;

/**
 * `files` are in the order of their numbers. Rejects with ERR_STORE_FORMAT, and with
 * ERR_STORE_CORRUPT if a file is from another log or an older copy. Without `skip`, any damage is
 * such an error.
 */
export async function recoverLog(
  files: readonly SegmentFile[],
  mark: RecoveryMark | undefined,
  checksum: Checksum,
  visit: RecordVisitor,
  skip: DamageVisitor = refuse,
): Promise<RecoveredLog> {
  const found = await readHeaders(files, mark, checksum);
  const segments: RecoveredSegment[] = [];
  const gap = (name: string, what: string) => skip({ problem: `${name}: ${what}`, isGap: true });
  let last: ChainLink = NOTHING;
  for (const [at, { file, header, isRebuilt }] of found.entries()) {
    const { name } = file;
    if (header === undefined || isRebuilt) {
      skip({ problem: `${name}: its header is damaged`, isGap: !isRebuilt });
    }
    if (header === undefined) continue;
    const missing = checkOrder(name, header, segments.at(-1)?.header);
    if (missing !== undefined) gap(name, `segment ${missing} is missing before it`);
    const following = found[at + 1]?.header;
    const next = following?.number === header.number + 1 ? following.before : undefined;
    const scan = new SegmentScan(file, header, checksum);
    const until = next?.sequence ?? Number.POSITIVE_INFINITY;
    for (let isMore = true; isMore;) {
      await scan.run(until, (record, place) => {
        checkMark(record, mark);
        visit(record, header, place);
      });
      if (scan.last.sequence >= until) break;
      const { end } = scan;
      isMore = await scan.passDamage(until);
      // Everything up to the place where the next segment begins was confirmed.
      if (isMore || next !== undefined) gap(name, `the record at byte ${end} is damaged`);
    }
    if (scan.last.sequence === next?.sequence && scan.last.checksum !== next.checksum) {
      throw damaged(name, `record ${next.sequence} is older than the segment after it`);
    }
    segments.push({ name, header, lastAt: scan.lastAt, end: scan.end });
    last = scan.last;
  }
  if (mark !== undefined) checkEnd(segments.at(-1), last, mark, gap);
  return { segments, last };
}

async function readHeaders(
  files: readonly SegmentFile[],
  mark: RecoveryMark | undefined,
  checksum: Checksum,
): Promise<readonly FoundSegment[]> {
  const headers: (SegmentHeader | undefined)[] = [];
  for (const file of files) headers.push(decodeHeader(await file.read(0, HEADER_BYTES), checksum));
  const store = headers.find((header) => header !== undefined)?.store;
  const found: FoundSegment[] = [];
  for (const [at, file] of files.entries()) {
    if (headers[at] !== undefined) {
      found.push({ file, header: headers[at], isRebuilt: false });
      continue;
    }
    const bytes = await file.read(0, file.bytes);
    if (file === files.at(-1) && !hasRecords(bytes, mark, checksum)) break;
    const known = { store, number: Number.parseInt(file.name, 10), seed: mark?.seed };
    const header = rebuildHeader(bytes, known, checksum);
    found.push({ file, header, isRebuilt: header !== undefined });
  }
  return found;
}

/** Returns the number of a segment that is missing between the two. */
function checkOrder(
  name: string,
  header: SegmentHeader,
  before: SegmentHeader | undefined,
): number | undefined {
  if (before === undefined) return undefined;
  if (header.store !== before.store) throw damaged(name, 'it belongs to another log');
  if (header.number <= before.number) throw damaged(name, `it contains segment ${header.number}`);
  return header.number === before.number + 1 ? undefined : before.number + 1;
}

/**
 * A segment gets its header first, then the mark with its seed, and then its first record. So a
 * segment without a sound header has no records, unless there is one with the seed of the mark.
 */
function hasRecords(file: Uint8Array, mark: RecoveryMark | undefined, checksum: Checksum): boolean {
  if (mark === undefined) return false;
  return findBeyond(file.subarray(HEADER_BYTES), -1, mark.seed, checksum) !== undefined;
}

/** Reads the records of one segment, a part of the file at a time. */
class SegmentScan {
  last: ChainLink;
  /** The last record is between these places. */
  lastAt: number = HEADER_BYTES;
  end: number = HEADER_BYTES;
  readonly #file: SegmentFile;
  readonly #seed: bigint;
  readonly #checksum: Checksum;
  /** The file from the first place on where no record was found. It is read only once. */
  #rest: { readonly at: number; readonly bytes: Uint8Array } | undefined;

  constructor(file: SegmentFile, { before, seed }: SegmentHeader, checksum: Checksum) {
    this.last = before;
    this.#file = file;
    this.#seed = seed;
    this.#checksum = checksum;
  }

  /** Reads up to this record, or until one is missing, damaged or from another place. */
  async run(until: number, visit: (record: LogRecord, at: number) => void): Promise<void> {
    const { bytes } = this.#file;
    for (let count = WINDOW_BYTES; this.last.sequence < until;) {
      const from = this.end;
      const window = await this.#read(from, Math.min(count, bytes - from));
      const isCut = scanRecords(
        { bytes: window, seed: this.#seed, last: this.last, until },
        this.#checksum,
        (record, at) => {
          visit(record, from + at);
          this.last = { sequence: record.sequence, checksum: record.checksum };
          this.lastAt = from + at;
          this.end = from + record.end;
        },
      );
      if (!isCut || from + window.length >= bytes) return;
      count = this.end === from ? 2 * count : WINDOW_BYTES;
    }
  }

  /**
   * Moves on to the next sound record. Resolves with false if there is none: behind the last record
   * of the newest segment, there may be an unfinished write.
   */
  async passDamage(until: number): Promise<boolean> {
    const { end } = this;
    const { bytes, read } = this.#file;
    this.#rest ??= { at: end, bytes: await read(end, Math.max(0, bytes - end)) };
    const rest = await this.#read(end, bytes - end);
    const found = findBeyond(rest, this.last.sequence, this.#seed, this.#checksum);
    if (found === undefined || found.record.sequence > until) return false;
    this.last = { sequence: found.record.sequence - 1, checksum: found.record.previous };
    this.end = end + found.at;
    return true;
  }

  async #read(at: number, count: number): Promise<Uint8Array> {
    const rest = this.#rest;
    if (rest === undefined) return this.#file.read(at, count);
    return rest.bytes.subarray(at - rest.at, at - rest.at + count);
  }
}

function checkMark({ checksum, sequence }: ChainLink, mark: RecoveryMark | undefined): void {
  if (sequence !== mark?.sequence || checksum === mark.checksum) return;
  throw damaged('the log', `record ${sequence} is from another log, or an older copy`);
}

/** The log must reach the record that the mark calls durable. */
function checkEnd(
  newest: RecoveredSegment | undefined,
  last: ChainLink,
  mark: RecoveryMark,
  gap: (name: string, what: string) => void,
): void {
  if (newest === undefined) return gap('the log', 'it is gone');
  if (mark.sequence <= last.sequence) return;
  if (mark.seed === newest.header.seed) {
    return gap(newest.name, `the record at byte ${newest.end} is damaged`);
  }
  gap('the log', `it ends at record ${last.sequence}, but ${mark.sequence} were durable`);
}

function refuse({ problem }: LogDamage): never {
  throw new CoxswainError('ERR_STORE_CORRUPT', problem);
}

function damaged(name: string, what: string): CoxswainError {
  return new CoxswainError('ERR_STORE_CORRUPT', `${name}: ${what}`);
}
