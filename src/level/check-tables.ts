// Checks LevelDB's tables before it opens them. LevelDB does not look at their checksums, may end
// the process over a changed bit, and may begin to merge tables as soon as it is open. The MANIFEST
// says which tables count. What a crash has left of others is no damage.
import { join } from 'node:path';
import { damaged } from '../disk/index.ts';
import { leveldbChecksum } from './leveldb-checksum.ts';
import { type Manifest, readIfThere } from './manifest.ts';
import { Varints } from './varints.ts';

/**
 * The end of a table: the places of the last two blocks, zeros, and a number that all tables have.
 */
const FOOTER_BYTES = 48;
const MAGIC = 0xdb4775248b80fb57n;
/** Follows each block: its compression u8 · checksum u32. */
const TRAILER_BYTES = 5;

/** Rejects with ERR_STORE_CORRUPT if a table is damaged, or with the system's error. */
export async function checkTables(folder: string, { tables }: Manifest): Promise<void> {
  for (const [number, length] of tables) {
    const path = join(folder, `${String(number).padStart(6, '0')}.ldb`);
    const table = await readIfThere(path);
    if (table === undefined) continue;
    const at = table.length < length ? table.length : findDamage(table.subarray(0, length));
    if (at !== undefined) throw damaged(`${path} is damaged behind byte ${at}`);
  }
}

/**
 * Returns where the first damaged block begins. Blocks follow each other without a gap: the data, a
 * filter if there is one, the list of filters, and the index.
 */
function findDamage(table: Buffer): number | undefined {
  const end = table.length - FOOTER_BYTES;
  const footer = new Varints(table, end);
  const filters = nextPlace(footer);
  const index = nextPlace(footer);
  const isWhole = filters.until === index.from && index.until === end;
  if (!isWhole || table.readBigUInt64LE(table.length - 8) !== MAGIC) return end;
  if (!isSound(table, index.from, end)) return index.from;
  // Another program has compressed it, as LevelStorage never does. Such a table is left to LevelDB.
  if (table[end - TRAILER_BYTES] !== 0) return undefined;
  const data = dataEnds(table.subarray(index.from, end));
  let from = 0;
  for (const until of new Set([...data, filters.from, index.from])) {
    if (!isSound(table, from, until)) return from;
    from = until;
  }
  return undefined;
}

interface BlockHandle {
  readonly from: number;
  /** Includes the trailer. */
  readonly until: number;
}

function nextPlace(numbers: Varints): BlockHandle {
  const from = numbers.next();
  return { from, until: from + numbers.next() + TRAILER_BYTES };
}

function isSound(table: Buffer, from: number, until: number): boolean {
  const at = until - 4;
  return at > from && leveldbChecksum(table, from, at) === table.readUInt32LE(at);
}

/** Reads the index: pairs of a key and a place, then restart points as u32, and their number. */
function dataEnds(index: Buffer): readonly number[] {
  const length = index.length - TRAILER_BYTES;
  const end = length - 4 * (1 + index.readUInt32LE(length - 4));
  const ends: number[] = [];
  for (const numbers = new Varints(index); numbers.at < end;) {
    numbers.next();
    const keyBytes = numbers.next();
    numbers.next();
    numbers.at += keyBytes;
    ends.push(nextPlace(numbers).until);
  }
  return ends;
}
