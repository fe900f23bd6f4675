// Loads a log from its segments. It changes nothing.
import { join } from 'node:path';
import type { LogPosition, StoredLog } from '../contracts/index.ts';
import {
  damaged,
  EMPTY_LOG,
  type Files,
  type LogMap,
  LogReplay,
  type OpenFile,
  withVote,
} from '../disk/index.ts';
import { CoxswainError } from '../errors.ts';
import { summarizeSection } from '../formats/index.ts';
import type { Checksum } from '../lib/checksum.ts';
import type { ChainLink, LogRecord } from './record.ts';
import { isNear, type RecordLocation } from './record-location.ts';
import { type RecoveredSegment, recoverLog, type SegmentFile } from './recover-log.ts';
import type { SegmentHeader } from './segment.ts';
import type { FileVoteSlots } from './vote-file.ts';

export interface LoadedFileLog {
  readonly stored: StoredLog;
  readonly map: LogMap<RecordLocation>;
  readonly segments: readonly RecoveredSegment[];
  /** The last record. */
  readonly last: ChainLink;
}

export interface LogFolder {
  /** The folder of the segments. */
  readonly folder: string;
  readonly files: Files;
  readonly checksum: Checksum;
}

const NAME = /^\d{10}\.seg$/;

export function segmentName(number: number): string {
  return `${String(number).padStart(10, '0')}.seg`;
}

/** Rejects with ERR_STORE_CORRUPT, with what is wrong and what to do. */
export async function loadLog(place: LogFolder, voteFile: FileVoteSlots): Promise<LoadedFileLog> {
  const opened: OpenFile[] = [];
  try {
    return await replay(await openSegments(place, opened), voteFile, place.checksum);
  } catch (error) {
    if (!(error instanceof CoxswainError) || error.code !== 'ERR_STORE_CORRUPT') throw error;
    throw damaged(`${place.folder}: ${error.message}`, error.cause);
  } finally {
    for (const file of opened) await file.close();
  }
}

async function openSegments(
  { files, folder }: LogFolder,
  opened: OpenFile[],
): Promise<readonly SegmentFile[]> {
  const names = (await files.list(folder)).filter((name) => NAME.test(name)).sort();
  const segments: SegmentFile[] = [];
  for (const name of names) {
    const file = await files.open(join(folder, name), 'read');
    opened.push(file);
    const read = (at: number, count: number) => file.read(at, count);
    segments.push({ name, bytes: await file.size(), read });
  }
  return segments;
}

async function replay(
  files: readonly SegmentFile[],
  { isEmpty, record: known }: FileVoteSlots,
  checksum: Checksum,
): Promise<LoadedFileLog> {
  const entries = new LogReplay<RecordLocation>();
  let newest: LogRecord | undefined;
  let meta: Uint8Array | undefined;
  const { last, segments } = await recoverLog(
    files,
    known.mark,
    checksum,
    (record, segment, at) => {
      if (isEmpty) throw corrupt('there is a log, but the vote file is missing or damaged');
      addRecord(entries, record, segment, at);
      if (record.meta !== undefined) meta = Uint8Array.from(record.meta);
      newest = record;
    },
  );
  const { map } = entries;
  // A first write that was never confirmed may have reached the vote file only.
  if (newest === undefined) return { stored: EMPTY_LOG, map, segments, last };
  const hardState = withVote((newest as LogRecord).hardState, known.vote);
  const positions = entries.positions();
  checkReached(positions.last, known.reached);
  return { stored: { meta, hardState, ...positions }, map, segments, last };
}

function addRecord(
  entries: LogReplay<RecordLocation>,
  { base, count, entries: section, from }: LogRecord,
  { number: segment }: SegmentHeader,
  at: number,
): void {
  const { runs, sizes } = summarizeSection(section, from);
  if (sizes.length !== count) throw corrupt(`a record has ${sizes.length} entries, not ${count}`);
  const place = { segment, at };
  entries.add({ base, from, runs, sizes }, place, isNear(entries.map.lastPlace, place));
}

/** A later release may have removed damaged entries, which this one cannot replace. */
function checkReached(last: LogPosition, reached: LogPosition): void {
  if (reached.index <= last.index) return;
  const text = `entries up to ${reached.index} were damaged, and a newer release replaces them`;
  throw new CoxswainError('ERR_STORE_FORMAT', `${text}: open the folder with that release`);
}

function corrupt(message: string): CoxswainError {
  return new CoxswainError('ERR_STORE_CORRUPT', message);
}
