// Reads all records of a segment again, as the next start would. A read of entries is not enough:
// it passes over records that have none, or whose entries were replaced or compacted.
import { join } from 'node:path';
import { CoxswainError } from '../errors.ts';
import { type LogFolder, segmentName } from './load-log.ts';
import type { ChainLink } from './record.ts';
import { HEADER_BYTES, scanRecords } from './segment.ts';

export interface WrittenSegment {
  readonly number: number;
  readonly seed: bigint;
  /** The record before its first one. */
  readonly before: ChainLink;
  /** The place behind its last durable record. */
  readonly end: number;
}

/** How much is read at a time, unless a record is longer. */
const WINDOW_BYTES = 256 * 1024;

/** Yields the length of each read. Throws ERR_STORE_CORRUPT if a record is damaged. */
export async function* checkSegment(
  { checksum, files, folder }: LogFolder,
  { before, end, number, seed }: WrittenSegment,
): AsyncIterable<number> {
  const name = segmentName(number);
  let last = before;
  for (let at = HEADER_BYTES, count = WINDOW_BYTES; at < end;) {
    const from = at;
    // A file that stayed open while the caller pauses would keep its space on the disk.
    const file = await files.open(join(folder, name), 'read');
    const bytes = await file.read(from, Math.min(count, end - from)).finally(() => file.close());
    const scan = { bytes, last, seed, until: Number.POSITIVE_INFINITY };
    const isCut = scanRecords(scan, checksum, (record) => {
      last = record;
      at = from + record.end;
    });
    if (at < end && (!isCut || bytes.length < count)) {
      throw new CoxswainError('ERR_STORE_CORRUPT', `${name}: the record at byte ${at} is damaged`);
    }
    count = at === from ? 2 * count : WINDOW_BYTES;
    yield bytes.length;
  }
}
