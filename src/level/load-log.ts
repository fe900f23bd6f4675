// Reads a log from LevelDB, block by block. It only accepts a log whose blocks fit together and fit
// the vote file.
import type { StoredLog } from '../contracts/index.ts';
import { type Database, damaged, EMPTY_LOG, LogMap, LogReplay, withVote } from '../disk/index.ts';
import { CoxswainError } from '../errors.ts';
import type { Checksum } from '../lib/checksum.ts';
import { decodeBlock, type LogBlock } from './log-block.ts';
import { ALL_BLOCKS, blockKey, META_KEY, NEWER_FORMATS, sequenceOf } from './log-keys.ts';
import type { LevelVoteRecord, LevelVoteSlots } from './vote-file.ts';

export interface LoadedLevelLog {
  readonly stored: StoredLog;
  readonly map: LogMap<number>;
  /** The last block. Undefined in a new store. */
  readonly newest: LogBlock | undefined;
}

/** Rejects with ERR_STORE_CORRUPT, with what is wrong and what to do. */
export async function loadLog(
  database: Database,
  file: LevelVoteSlots,
  checksum: Checksum,
): Promise<LoadedLevelLog> {
  if ((await database.last(...NEWER_FORMATS)) !== undefined) {
    const text = 'a newer release of coxswain wrote this log: open it with that release';
    throw new CoxswainError('ERR_STORE_FORMAT', text);
  }
  try {
    const { damage, mark } = file.record;
    if (damage !== '') throw corrupt(`LevelDB has dropped damaged entries (${damage})`);
    const end = await database.last(...ALL_BLOCKS);
    if (end === undefined) {
      // A first write that was never confirmed may have reached the vote file only.
      if (mark.sequence > 0) throw corrupt('the log is gone');
      return { stored: EMPTY_LOG, map: new LogMap(), newest: undefined };
    }
    if (file.isEmpty) throw corrupt('there is a log, but the vote file is missing or damaged');
    const newest = decodeBlock(sequenceOf(end[0]), end[1], checksum);
    const replay = await replayBlocks(database, newest, file.record, checksum);
    const meta = await readMeta(database, newest, checksum);
    const hardState = withVote(newest.hardState, file.record.vote);
    return { stored: { meta, hardState, ...replay.positions() }, map: replay.map, newest };
  } catch (error) {
    if (!(error instanceof CoxswainError) || error.code !== 'ERR_STORE_CORRUPT') throw error;
    throw damaged(error.message, error.cause);
  }
}

async function replayBlocks(
  database: Database,
  newest: LogBlock,
  { mark }: LevelVoteRecord,
  checksum: Checksum,
): Promise<LogReplay<number>> {
  if (mark.sequence > newest.sequence) {
    throw corrupt(`the log ends at block ${newest.sequence}, but ${mark.sequence} were durable`);
  }
  const replay = new LogReplay<number>();
  let expected = newest.oldest;
  let previous: bigint | undefined;
  for await (const [key, value] of database.read(blockKey(newest.oldest), ALL_BLOCKS[1])) {
    const sequence = sequenceOf(key);
    if (sequence !== expected) throw corrupt(`block ${expected} of the log is missing`);
    const block = decodeBlock(sequence, value, checksum);
    const isMarked = sequence !== mark.sequence || block.checksum === mark.checksum;
    if ((previous ?? block.previous) !== block.previous || !isMarked) {
      throw corrupt(`block ${sequence} of the log is older than the rest, or from another log`);
    }
    replay.add(block, sequence);
    previous = block.checksum;
    expected++;
  }
  if (previous !== newest.checksum) throw corrupt(`block ${expected} of the log is missing`);
  return replay;
}

async function readMeta(
  database: Database,
  { meta: expected }: LogBlock,
  checksum: Checksum,
): Promise<Uint8Array | undefined> {
  const meta = await database.get(META_KEY);
  const found = meta === undefined ? 0n : checksum(meta, 0n);
  if (found !== expected) throw corrupt('the identity record is missing, damaged or an older one');
  return meta;
}

function corrupt(message: string): CoxswainError {
  return new CoxswainError('ERR_STORE_CORRUPT', message);
}
