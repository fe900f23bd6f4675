// Finds out what the files of a log hold: all records that were ever confirmed, or which of them
// are damaged. It never guesses, and changes nothing.
import { CoxswainError } from '../errors.ts';
import type { Checksum } from '../lib/checksum.ts';
import type { ChainLink, LogRecord } from './record.ts';
import {
  decodeHeader,
  findBeyond,
  HEADER_BYTES,
  type SegmentHeader,
  scanRecords,
} from './segment.ts';

export interface SegmentFile {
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

interface FoundSegment {
  readonly file: SegmentFile;
  readonly header: SegmentHeader;
}

const NOTHING: ChainLink = { sequence: 0, checksum: 0n };
/** How much is read at a time, unless a record is longer. In between, other work goes on. */
const WINDOW_BYTES = 4 * 1024 * 1024;

/**
 * `files` are in the order of their numbers. Rejects with ERR_STORE_CORRUPT, which names the file,
 * and ERR_STORE_FORMAT.
 */
export async function recoverLog(
  files: readonly SegmentFile[],
  mark: RecoveryMark | undefined,
  checksum: Checksum,
  visit: RecordVisitor,
): Promise<RecoveredLog> {
  const found = await readHeaders(files, mark, checksum);
  const segments: RecoveredSegment[] = [];
  const marked = markChecker(mark);
  let last: ChainLink = NOTHING;
  for (const [at, { file, header }] of found.entries()) {
    const scan = new SegmentScan(file, header, checksum);
    const next = found[at + 1]?.header.before;
    await scan.run(next?.sequence ?? Number.POSITIVE_INFINITY, (record, place) => {
      marked.check(record);
      visit(record, header, place);
    });
    if (next === undefined) await checkEnd(file, scan, header, checksum);
    else checkWhole(file.name, scan, next);
    segments.push({ name: file.name, header, lastAt: scan.lastAt, end: scan.end });
    last = scan.last;
  }
  marked.end(segments.at(-1), last);
  return { segments, last };
}

async function readHeaders(
  files: readonly SegmentFile[],
  mark: RecoveryMark | undefined,
  checksum: Checksum,
): Promise<readonly FoundSegment[]> {
  const found: FoundSegment[] = [];
  for (const file of files) {
    const header = decodeHeader(await file.read(0, HEADER_BYTES), checksum);
    if (header !== undefined) {
      checkOrder(file.name, header, found.at(-1)?.header);
      found.push({ file, header });
    } else if (file !== files.at(-1) || (await hasRecords(file, mark, checksum))) {
      throw damaged(file.name, 'its header is damaged');
    }
  }
  return found;
}

function checkOrder(name: string, header: SegmentHeader, before: SegmentHeader | undefined): void {
  if (before === undefined) return;
  if (header.store !== before.store) throw damaged(name, 'it belongs to another log');
  if (header.number === before.number + 1) return;
  throw damaged(name, `segment ${before.number + 1} is missing before it`);
}

/**
 * A segment gets its header first, then the mark with its seed, and then its first record. So a
 * segment without a sound header has no records, unless there is one with the seed of the mark.
 */
async function hasRecords(
  { bytes, read }: SegmentFile,
  mark: RecoveryMark | undefined,
  checksum: Checksum,
): Promise<boolean> {
  if (mark === undefined) return false;
  const rest = await read(HEADER_BYTES, Math.max(0, bytes - HEADER_BYTES));
  return findBeyond(rest, -1, mark.seed, checksum) !== undefined;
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

  constructor(file: SegmentFile, { before, seed }: SegmentHeader, checksum: Checksum) {
    this.last = before;
    this.#file = file;
    this.#seed = seed;
    this.#checksum = checksum;
  }

  /** Reads up to this record, or until one is missing, damaged or from another place. */
  async run(until: number, visit: (record: LogRecord, at: number) => void): Promise<void> {
    const { bytes, read } = this.#file;
    for (let count = WINDOW_BYTES; this.last.sequence < until; ) {
      const from = this.end;
      const window = await read(from, Math.min(count, bytes - from));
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
}

/** Behind the last record of the newest segment, there may only be an unfinished write. */
async function checkEnd(
  { bytes, name, read }: SegmentFile,
  { end, last }: SegmentScan,
  { seed }: SegmentHeader,
  checksum: Checksum,
): Promise<void> {
  const rest = await read(end, bytes - end);
  if (findBeyond(rest, last.sequence, seed, checksum) === undefined) return;
  throw damaged(name, `the record at byte ${end} is damaged`);
}

/** Everything up to the place where the next segment begins was confirmed. */
function checkWhole(
  name: string,
  { end, last }: SegmentScan,
  until: SegmentHeader['before'],
): void {
  if (last.sequence !== until.sequence) {
    throw damaged(name, `the record at byte ${end} is damaged`);
  }
  if (last.checksum === until.checksum) return;
  throw damaged(name, `record ${until.sequence} is older than the segment after it`);
}

/** Compares the records with the mark. */
function markChecker(mark: RecoveryMark | undefined): {
  check: (record: ChainLink) => void;
  end: (newest: RecoveredSegment | undefined, last: ChainLink) => void;
} {
  return {
    check: ({ checksum, sequence }) => {
      if (sequence !== mark?.sequence || checksum === mark.checksum) return;
      throw damaged('the log', `record ${sequence} is from another log, or an older copy`);
    },
    end: (newest, last) => {
      if (mark === undefined) return;
      if (newest === undefined) throw damaged('the log', 'it is gone');
      if (mark.sequence <= last.sequence) return;
      if (mark.seed === newest.header.seed) {
        throw damaged(newest.name, `the record at byte ${newest.end} is damaged`);
      }
      const text = `it ends at record ${last.sequence}, but ${mark.sequence} were durable`;
      throw damaged('the log', text);
    },
  };
}

function damaged(name: string, what: string): CoxswainError {
  return new CoxswainError('ERR_STORE_CORRUPT', `${name}: ${what}`);
}
