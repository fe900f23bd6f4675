// Reads entries from segments, beginning at records whose places are known.
import { join } from 'node:path';
import type { LogEntry } from '../contracts/index.ts';
import type { Span } from '../disk/index.ts';
import { CoxswainError } from '../errors.ts';
import { readSection } from '../formats/index.ts';
import { type LogFolder, segmentName } from './load-log.ts';
import { ALIGNMENT, readRecord } from './record.ts';
import { isNear, type RecordLocation } from './record-location.ts';

/** How much is read at first, and the most at a time, unless a record is longer. */
const MIN_BYTES = 128 * 1024;
const MAX_BYTES = 2 * 1024 * 1024;

/** Reads as many entries of the spans as fit into `maxBytes` of bodies, but at least one. */
export async function readSpans(
  folder: LogFolder,
  spans: readonly Span<RecordLocation>[],
  seedOf: (segment: number) => bigint | undefined,
  maxBytes: number,
): Promise<readonly LogEntry[]> {
  const found: LogEntry[] = [];
  let left = maxBytes;
  for (const span of spans) {
    const seed = seedOf(span.place.segment);
    if (seed === undefined) throw new Error(`segment ${span.place.segment} was removed`);
    const { entries, isCut } = await readSegment(folder, span, seed, left, found.length === 0);
    for (const entry of entries) {
      found.push(entry);
      left -= entry.body.length;
    }
    if (isCut || left < 0) break;
  }
  return found;
}

/**
 * Reads the entries of the span, or as many as fit into `maxBytes` of bodies, but at least one if
 * `isFirst`. Rejects with ERR_STORE_CORRUPT if one is damaged.
 */
async function readSegment(
  { checksum, files, folder }: LogFolder,
  { from, place, until }: Span<RecordLocation>,
  seed: bigint,
  maxBytes: number,
  isFirst: boolean,
): Promise<{ readonly entries: readonly LogEntry[]; readonly isCut: boolean }> {
  const name = segmentName(place.segment);
  const file = await files.open(join(folder, name), 'read');
  const entries: LogEntry[] = [];
  let next = from;
  let left = maxBytes;
  let at = place.at;
  let damagedAt: number | undefined;
  try {
    for (let bytes = MIN_BYTES; next < until;) {
      const window = await file.read(at, bytes);
      let end = 0;
      while (next < until) {
        const record = readRecord(window, end, seed, checksum);
        if (record === 'more' && window.length === bytes) break;
        if (record === 'more' || record === undefined || record.from > next) {
          damagedAt ??= at + end;
          // The next sound record shows whether the damaged one had any of the wanted entries.
          const isBefore = typeof record !== 'object' && next === from;
          end += ALIGNMENT;
          if (isBefore && isNear(place, { ...place, at: at + end })) continue;
          const message = `${name}: the record at byte ${damagedAt} is damaged`;
          throw new CoxswainError('ERR_STORE_CORRUPT', message);
        }
        for (const entry of readSection(record.entries, record.from, next, until)) {
          left -= entry.body.length;
          if (left < 0 && (entries.length > 0 || !isFirst)) return { entries, isCut: true };
          entries.push(entry);
          next = entry.index + 1;
        }
        end = record.end;
      }
      bytes = end === 0 ? 2 * bytes : Math.max(bytes, Math.min(2 * bytes, MAX_BYTES));
      at += end;
    }
    return { entries, isCut: false };
  } finally {
    await file.close();
  }
}
