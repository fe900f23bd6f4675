// The segments of an open log: where the next record goes, and which files are no longer needed.
//
// Room for records is made beforehand: a write into a file that does not grow takes half as long.
// So while one segment is used, the next one is filled with zeros, as the file `spare`. It also
// lets a member start on a full disk, vote, and compact its log. While records are long, the zeros
// would cost more than they save, so the segment grows instead.
//
// A process continues the segment of the one before it only if nothing but zeros follows its last
// record. Records behind an unfinished write would be lost at the next start, so a new segment
// begins then, whose header says where the old one ends.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { createFile, type Files, type LogFile, type LogFiles, unlessLost } from '../disk/index.ts';
import { CoxswainError } from '../errors.ts';
import { checkSegment, type WrittenSegment } from './check-segment.ts';
import { type LogFolder, segmentName } from './load-log.ts';
import type { ChainLink } from './record.ts';
import type { RecordLocation } from './record-location.ts';
import type { RecoveredSegment } from './recover-log.ts';
import { decodeHeader, encodeHeader, HEADER_BYTES, type SegmentHeader } from './segment.ts';

export interface SegmentsParts extends LogFolder {
  readonly logFiles: LogFiles;
  /** Writes the seed of a new segment to the vote file, before its first record is written. */
  readonly begun: () => Promise<void>;
}

interface OpenSegment extends WrittenSegment {
  readonly file: LogFile;
  /** The length up to which it was filled with zeros. */
  readonly room: number;
  /** The place behind its last record. */
  end: number;
}

/** Stands for a segment whose header is lost. */
const UNREADABLE = { seed: 0n, before: { sequence: 0, checksum: 0n }, end: 0 };
const SPARE = 'spare';
/** The next segment is twice as long as the one that was filled before, within these limits. */
const MIN_BYTES = 1024 * 1024;
const MAX_BYTES = 64 * 1024 * 1024;
/** The part of the free space that a segment may take, and its length where there is little. */
const FREE_PART = 1 / 32;
const SMALL_BYTES = 64 * 1024;
/** The average length from which records count as long. */
const LONG_RECORD_BYTES = 16 * 1024;
/** Zeros are written so many at a time, so that no other write has to wait for long. */
const PIECE_BYTES = 1024 * 1024;

export class Segments {
  readonly #parts: SegmentsParts;
  #store = 0n;
  /** The oldest first. The last one is `#current`, once that exists. */
  #known: WrittenSegment[] = [];
  /** Segments that are still to be removed, the oldest first. */
  readonly #unneeded: number[] = [];
  #current: OpenSegment | undefined;
  /** The newest segment of earlier processes, until this one has continued it or begun another. */
  #before: RecoveredSegment | undefined;
  /** The length of the spare file. Undefined while there is none. */
  #spareBytes: number | undefined;
  #nextBytes = MIN_BYTES;
  /** The length of a segment that the free space allows. */
  #mostBytes = MAX_BYTES;
  /** The average length of the last few dozen records. */
  #recordBytes = 0;
  /** There was no room for a spare file when the current segment ended here. */
  #failedAt: number | undefined;
  #isDone = false;
  #isAbandoned = false;
  #isClosed = false;
  /** Work that no write waits for. */
  #making: Promise<void> | undefined;
  #removing: Promise<void> = Promise.resolve();

  constructor(parts: SegmentsParts) {
    this.#parts = parts;
  }

  /** Takes over what was loaded. Segments from `oldest` on that could not be read are unused. */
  async load(segments: readonly RecoveredSegment[], oldest: number): Promise<void> {
    const newest = segments.at(-1);
    this.#store = newest?.header.store ?? randomNumber();
    const found = new Map(segments.map(({ end, header }) => [header.number, { ...header, end }]));
    for (let number = oldest; number <= (newest?.header.number ?? 0); number++) {
      this.#known.push(found.get(number) ?? { ...UNREADABLE, number });
    }
    this.#before = newest;
    const { files, folder } = this.#parts;
    if (!(await files.list(folder)).includes(SPARE)) return;
    const file = await unlessLost(files.open(join(folder, SPARE), 'read'));
    if (file === undefined) return;
    const bytes = await file.size();
    await file.close();
    if (bytes > HEADER_BYTES) this.#spareBytes = bytes;
  }

  /** The seed of a segment. Undefined if it was removed. */
  seedOf(segment: number): bigint | undefined {
    return this.#known[segment - (this.#known[0]?.number ?? 0)]?.seed;
  }

  /** Rejects if a segment cannot be read, has lost its header, or is shorter than its records. */
  async checkHeaders(): Promise<void> {
    const { checksum, files, folder } = this.#parts;
    for (const { number, seed } of this.#known) {
      const path = join(folder, segmentName(number));
      const end = number === this.#current?.number ? this.#current.end : HEADER_BYTES;
      try {
        const file = await files.open(path, 'read');
        const reading = Promise.all([file.read(0, HEADER_BYTES), file.size()]);
        const [header, size] = await reading.finally(() => file.close());
        if (seed === 0n || (size >= end && decodeHeader(header, checksum))) continue;
        throw new CoxswainError('ERR_STORE_CORRUPT', `${path} was cut short or overwritten`);
      } catch (cause) {
        if (this.seedOf(number) !== undefined) throw cause;
      }
    }
  }

  /** Yields the length of each read, and throws if a segment that is still needed is damaged. */
  async *checkRecords(): AsyncIterable<number> {
    // It takes a copy, because the log may grow faster than it is read.
    for (const segment of [...this.#known]) {
      try {
        yield* checkSegment(this.#parts, segment);
      } catch (cause) {
        if (this.seedOf(segment.number) !== undefined) throw cause;
      }
    }
  }

  /** What was compacted can be removed only with its whole segment, so the next one begins soon. */
  finish(): void {
    if ((this.#current?.end ?? 0) > MIN_BYTES) this.#isDone = true;
  }

  /** After damage or for a purge: the next record begins a new segment, so all others can go. */
  abandon(): void {
    this.#isAbandoned = true;
  }

  get isAbandoned(): boolean {
    return this.#isAbandoned;
  }

  /** The number of the first segment whose file exists. */
  get oldest(): number {
    return this.#unneeded[0] ?? this.#known[0]?.number ?? 0;
  }

  /** True if `begin` has to be called before the next record. */
  needsNew(bytes: number): boolean {
    if (this.#current === undefined || this.#isAbandoned) return true;
    const { end, room } = this.#current;
    if (end === HEADER_BYTES) return false;
    const mayGrow = this.#recordBytes >= LONG_RECORD_BYTES && end + bytes <= this.#mostBytes;
    const isFull = end + bytes > room && !mayGrow;
    if (!isFull && !this.#isDone) return false;
    // Until the next segment is ready, this one grows. So no write ever waits for it.
    if (this.#spareBytes === undefined) {
      if (end - (this.#failedAt ?? 0) >= MIN_BYTES) void this.#makeSpare();
      return false;
    }
    if (isFull && this.#recordBytes < LONG_RECORD_BYTES)
      this.#nextBytes = Math.min(MAX_BYTES, 2 * this.#nextBytes);
    return true;
  }

  /** Finds room for a record of this length after `last`: in the segment found, or a new one. */
  async begin(last: ChainLink, bytes: number): Promise<void> {
    const found = this.#before;
    if (found !== undefined) await this.#storeLast(found);
    this.#before = undefined;
    const room = this.#isAbandoned ? undefined : found && (await this.#cleanRoom(found, bytes));
    this.#isAbandoned = false;
    if (found === undefined || room === undefined) {
      return this.#beginNew({ ...last, end: this.#current?.end ?? found?.end ?? 0 });
    }
    const { begun, folder, logFiles } = this.#parts;
    const { before, number, seed } = found.header;
    const file = await logFiles.open(join(folder, found.name));
    this.#current = { number, seed, before, file, room, end: found.end };
    this.#known.splice(-1, 1, this.#current);
    // The process before may have ended before it wrote the seed to the vote file.
    await begun();
    if (this.#spareBytes === undefined) void this.#makeSpare();
  }

  /**
   * The length of a segment that can be continued. A long one is not: every start would read its
   * zeros, and they could not be freed on a disk that is full.
   */
  async #cleanRoom(
    { end, header, name }: RecoveredSegment,
    bytes: number,
  ): Promise<number | undefined> {
    const { files, folder } = this.#parts;
    // A next segment without a sound header is left from a crash, and has to be replaced.
    if ((await files.list(folder)).includes(segmentName(header.number + 1))) return undefined;
    const file = await files.open(join(folder, name), 'read');
    try {
      const room = await file.size();
      if (room > MIN_BYTES || end + bytes > room) return undefined;
      const rest = await file.read(end, room - end);
      return Buffer.alloc(room - end).equals(rest) ? room : undefined;
    } finally {
      await file.close();
    }
  }

  async #beginNew(before: SegmentHeader['before']): Promise<void> {
    const { begun, checksum, folder, logFiles } = this.#parts;
    const number = (this.#known.at(-1)?.number ?? 0) + 1;
    const seed = randomNumber();
    if (this.#spareBytes === undefined) await this.#makeSpare();
    const { room, spare } = await this.#takeSpare();
    // The header is durable before the file is found under its name, and both before any record.
    await spare.write(0, encodeHeader({ store: this.#store, number, seed, before }, checksum));
    await spare.close();
    const path = join(folder, segmentName(number));
    await logFiles.rename(join(folder, SPARE), path);
    await logFiles.syncFolder(folder);
    const file = await logFiles.open(path);
    await this.#current?.file.close();
    const old = this.#known.at(-1);
    this.#current = { number, seed, before, file, room, end: HEADER_BYTES };
    this.#known.push(this.#current);
    await begun();
    this.#isDone = false;
    this.#failedAt = undefined;
    if (old !== undefined) this.#afterwards(() => this.#shorten(old.number, before.end));
    void this.#makeSpare();
  }

  /** The spare file holds no data, so a lost one is simply made again. */
  async #takeSpare(): Promise<{ readonly spare: LogFile; readonly room: number }> {
    const { folder, logFiles } = this.#parts;
    const open = () => logFiles.open(join(folder, SPARE));
    const room = this.#spareBytes;
    this.#spareBytes = undefined;
    const spare = room === undefined ? undefined : await unlessLost(open());
    if (room !== undefined && spare !== undefined) return { room, spare };
    return { room: await this.#makeSmallest(), spare: await open() };
  }

  /** The segment into which records are written. Call it after `begin`. */
  get current(): Pick<WrittenSegment, 'number' | 'seed'> & { readonly isEmpty: boolean } {
    const { end, number, seed } = this.#open();
    return { number, seed, isEmpty: end === HEADER_BYTES };
  }

  /** Adds a record. It is durable when the promise resolves. */
  async write(record: Uint8Array): Promise<RecordLocation> {
    const current = this.#open();
    const at = current.end;
    await current.file.write(at, record);
    current.end = at + record.length;
    this.#recordBytes += (record.length - this.#recordBytes) / 32;
    return { segment: current.number, at };
  }

  /**
   * Removes all segments before this one, the oldest first, and each durably before the next one:
   * a power cut must not leave a gap. `undefined`: only the current one is needed.
   */
  release(oldest: number | undefined): void {
    const current = this.#open();
    this.finish();
    const until = Math.min(oldest ?? current.number, current.number);
    const old = this.#known.filter(({ number }) => number < until);
    if (old.length === 0 && this.#unneeded.length === 0) return;
    this.#known = this.#known.filter(({ number }) => number >= until);
    this.#failedAt = undefined;
    this.#unneeded.push(...old.map(({ number }) => number));
    this.#afterwards(() => this.#remove());
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#making;
    await this.#removing;
    await this.#current?.file.close();
  }

  /**
   * Writes the last record of an earlier process again. It can be read, but may not be durable:
   * that process was killed, or its disk has failed, and the system takes the bytes for written.
   * The next record, or the header of the next segment, will say that the record exists.
   */
  async #storeLast({ end, lastAt, name }: RecoveredSegment): Promise<void> {
    const { files, folder } = this.#parts;
    const file = await files.open(join(folder, name), 'write');
    try {
      if (end > lastAt) await file.write(lastAt, await file.read(lastAt, end - lastAt));
      await file.sync();
    } finally {
      await file.close();
    }
    // Its name may not be durable either, and no later segment must outlive it.
    await files.syncFolder(folder);
  }

  #open(): OpenSegment {
    if (this.#current === undefined) throw new Error('no segment was begun');
    return this.#current;
  }

  /** If it fails, the next call goes on with the same segment. */
  async #remove(): Promise<void> {
    const { files, folder } = this.#parts;
    for (let [oldest] = this.#unneeded; oldest !== undefined; [oldest] = this.#unneeded) {
      await files.remove(join(folder, segmentName(oldest)));
      await files.syncFolder(folder);
      this.#unneeded.shift();
    }
  }

  /** Frees the zeros behind the last record. */
  async #shorten(segment: number, end: number): Promise<void> {
    const { files, folder } = this.#parts;
    const file = await files.open(join(folder, segmentName(segment)), 'write');
    try {
      await file.truncate?.(end);
    } finally {
      await file.close();
    }
  }

  /**
   * If it fails, the files stay for now, and take space. They do no harm.
   */
  #afterwards(work: () => Promise<void>): void {
    this.#removing = this.#removing.then(work).catch(() => undefined);
  }

  #makeSpare(): Promise<void> {
    this.#making ??= this.#fill()
      .catch(() => {
        this.#failedAt = this.#current?.end;
      })
      .finally(() => {
        this.#making = undefined;
      });
    return this.#making;
  }

  async #fill(): Promise<void> {
    const { files, folder } = this.#parts;
    const free = await files.freeBytes(folder).catch(() => Number.POSITIVE_INFINITY);
    this.#mostBytes = Math.min(MAX_BYTES, Math.floor(free * FREE_PART));
    const bytes = Math.max(SMALL_BYTES, Math.min(this.#nextBytes, this.#mostBytes));
    this.#spareBytes = await fillSpare(files, folder, bytes, () => this.#isClosed);
  }

  /** The disk is full, but there may be room for a header and a few records. */
  #makeSmallest(): Promise<number> {
    const { files, folder } = this.#parts;
    return fillSpare(files, folder, HEADER_BYTES, () => false);
  }
}

async function fillSpare(
  files: Files,
  folder: string,
  bytes: number,
  isCancelled: () => boolean,
): Promise<number> {
  const path = join(folder, SPARE);
  const file = await createFile(files, path);
  const zeros = new Uint8Array(Math.min(PIECE_BYTES, bytes));
  try {
    let at = 0;
    while (at < bytes && !isCancelled()) {
      const piece = zeros.subarray(0, bytes - at);
      await file.write(at, piece);
      await file.sync();
      at += piece.length;
    }
    return at;
  } catch (cause) {
    await files.remove(path).catch(() => undefined);
    throw cause;
  } finally {
    await file.close();
  }
}

/** From 1 to 2^64 - 1. */
function randomNumber(): bigint {
  return randomBytes(8).readBigUInt64BE() || 1n;
}
