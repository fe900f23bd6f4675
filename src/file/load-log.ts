// Loads a log from its segments. It changes nothing.
import type { LogPosition, StoredLog } from '../contracts/index.ts';
import { damaged, EMPTY_LOG, type Files, LogMap, readError, withVote } from '../disk/index.ts';
import { CoxswainError, isDamage } from '../errors.ts';
import type { Checksum } from '../lib/checksum.ts';
import { LogPieces } from './log-pieces.ts';
import type { RecordLocation } from './record-location.ts';
import { type RecoveredLog, type RecoveryMark, recoverLog } from './recover-log.ts';
import { SegmentReader } from './segment-reader.ts';
import type { FileVoteSlots } from './vote-file.ts';

export interface LoadedFileLog extends RecoveredLog {
  readonly stored: StoredLog;
  readonly map: LogMap<RecordLocation>;
  /** The number of the oldest file, even if nothing in it could be read. */
  readonly oldest: number;
}

export interface ScannedLog extends RecoveredLog {
  readonly found: LogPieces;
  readonly oldest: number;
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

/**
 * `verifiedUpTo` reads the whole snapshot, and returns its index. It is called only if the log is
 * damaged. Rejects with ERR_STORE_CORRUPT unless that snapshot covers the damage.
 */
export async function loadLog(
  place: LogFolder,
  voteFile: FileVoteSlots,
  verifiedUpTo: () => Promise<number>,
): Promise<LoadedFileLog> {
  try {
    const { found, ...scanned } = await scanLog(place, voteFile.record.mark);
    if (found.newest !== undefined && voteFile.isEmpty) {
      throw corrupt('there is a log, but the vote file is missing or damaged');
    }
    const map = found.pieces.at(-1)?.map ?? new LogMap();
    const problem = await checkCovered(found, map, verifiedUpTo);
    const damage = problem && { damage: `${place.folder}: ${problem}` };
    return { ...scanned, map, stored: { ...storedOf(found, voteFile), ...damage } };
  } catch (error) {
    if (!isDamage(error)) throw error;
    throw damaged(`${place.folder}: ${error.message}`, error.cause);
  }
}

/** Reads all sound records. Rejects with ERR_STORE_CORRUPT if they are not from one log. */
export async function scanLog(
  place: LogFolder,
  mark: RecoveryMark | undefined,
): Promise<ScannedLog> {
  const files: SegmentReader[] = [];
  try {
    const names = await place.files.list(place.folder).catch((cause: unknown) => {
      throw readError('read the log', cause);
    });
    for (const name of names.filter((each) => NAME.test(each)).sort()) {
      files.push(await SegmentReader.open(place.files, place.folder, name));
    }
    const found = new LogPieces();
    const recovered = await recoverLog(
      files,
      mark,
      place.checksum,
      (record, { number }, at) => found.add(record, { segment: number, at }),
      (damage) => found.skip(damage),
    );
    const cut = unreadableEnd(files, recovered);
    if (cut) found.skip({ problem: `${cut.name}: its end is lost`, isGap: true });
    const unread = files.find(({ lostUntil }) => lostUntil > 0);
    if (unread) found.problems.unshift(`${unread.name}: the disk cannot read it (EIO)`);
    return { ...recovered, found, oldest: Number.parseInt(files[0]?.name ?? '1', 10) };
  } finally {
    for (const file of files) await file.close();
  }
}

/** The zeros of a block that cannot be read must not pass for an unfinished write. */
function unreadableEnd(
  files: readonly SegmentReader[],
  { segments }: RecoveredLog,
): SegmentReader | undefined {
  const { end = 0, name: newest = '' } = segments.at(-1) ?? {};
  return files.find(
    ({ lostUntil, name }) => name >= newest && lostUntil > (name > newest ? 0 : end),
  );
}

/** Returns the first damage, if all damage is harmless. Throws it otherwise. */
async function checkCovered(
  { endsInGap, isMetaUncertain, newest, problems }: LogPieces,
  { base }: LogMap<RecordLocation>,
  verifiedUpTo: () => Promise<number>,
): Promise<string | undefined> {
  const recorded = newest?.base.index ?? 0;
  const isShort = base.index > recorded;
  if (problems.length === 0 && !isShort) return undefined;
  const [problem = `the log does not begin after entry ${recorded}, as it should`] = problems;
  if (endsInGap || isMetaUncertain) throw corrupt(problem);
  const covered = await verifiedUpTo().catch((cause: unknown) => {
    if (!isDamage(cause)) throw cause;
    throw corrupt(`${problem}, and the snapshot is damaged too`, cause);
  });
  if (covered < base.index) throw corrupt(problem);
  return problem;
}

function storedOf({ meta, newest, pieces }: LogPieces, { record }: FileVoteSlots): StoredLog {
  const positions = pieces.at(-1)?.positions();
  // A first write that was never confirmed may have reached the vote file only.
  if (newest === undefined || positions === undefined) return EMPTY_LOG;
  const hardState = withVote(newest.hardState, record.vote);
  checkReached(positions.last, record.reached);
  return { meta, hardState, ...positions };
}

/** A later release may have removed damaged entries, which this one cannot replace. */
function checkReached(last: LogPosition, reached: LogPosition): void {
  if (reached.index <= last.index) return;
  const text = `entries up to ${reached.index} were damaged, and a newer release replaces them`;
  throw new CoxswainError('ERR_STORE_FORMAT', `${text}: open the data directory with that release`);
}

function corrupt(message: string, cause?: unknown): CoxswainError {
  return new CoxswainError('ERR_STORE_CORRUPT', message, { cause });
}
