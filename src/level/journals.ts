// Checks LevelDB's journals, the files to which it appends every write. When LevelDB opens, it
// turns them into tables, drops what it cannot read, and removes them. So they are checked before.
// LevelDB never opens damaged journals, and the damage stays there to be examined.
import { closeSync, fstatSync, openSync } from 'node:fs';
import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { damaged, syncFolder } from '../disk/index.ts';
import { isUnfinished, readJournal } from './journal-format.ts';
import { metaOf } from './log-block.ts';
import { isBlockKey, sequenceOf } from './log-keys.ts';
import { journalNumber, type Manifest, readIfThere, type Unfinished } from './manifest.ts';
import { Varints } from './varints.ts';

/** The head of a write: its number u64, and the number of its changes u32. */
const HEAD_BYTES = 8 + 4;
/** The kind of a change that sets a value. The other kind removes one. */
const VALUE = 1;
/** The shortest change. */
const CHANGE_BYTES = 16;

/** The last sound write. */
interface Last {
  /** LevelDB's number for its last change. */
  readonly sequence: number;
  /** The last block of a member's log up to there. */
  readonly block: JournalBlock | undefined;
}

interface JournalBlock {
  readonly sequence: number;
  /** The checksum of the member's identity, which tells whose log it is. */
  readonly owner: bigint;
}

/**
 * Finds writes that power cuts have left incomplete, in journals that are not in tables yet.
 * Rejects with ERR_STORE_CORRUPT when a journal is damaged, or with the system's error.
 */
export async function findUnfinished(
  folder: string,
  { journalsFrom, olderJournal, sequence }: Manifest,
): Promise<readonly Unfinished[]> {
  const numbers = (await readdir(folder)).map((name) => ({ name, number: journalNumber(name) }));
  const found: Unfinished[] = [];
  let last: Last = { sequence, block: undefined };
  for (const { name, number } of numbers.sort((a, b) => (a.number ?? 0) - (b.number ?? 0))) {
    if (number === undefined || (number < journalsFrom && number !== olderJournal)) continue;
    const path = join(folder, name);
    const bytes = await readIfThere(path);
    if (bytes === undefined) continue;
    const journal = readJournal(bytes);
    last = journal.records.reduce(lastAfter, last);
    if (journal.end === bytes.length) continue;
    const known = last;
    if (!isUnfinished(bytes, journal, (content, distance) => isLater(content, distance, known))) {
      throw damaged(`${path} is damaged behind byte ${journal.end}`);
    }
    found.push({ path, end: journal.end });
  }
  return found;
}

function lastAfter(last: Last, record: Buffer): Last {
  if (record.length < HEAD_BYTES) return last;
  const sequence = Number(record.readBigUInt64LE(0)) + record.readUInt32LE(8) - 1;
  return { sequence, block: blockOf(record) ?? last.block };
}

/**
 * Is this a write of the same log that follows a missing one? Removals do not count, neither as
 * found nor as missing, because they are only synced together with the next write.
 */
function isLater(content: Buffer, distance: number, last: Last): boolean {
  if (content.length <= HEAD_BYTES || content[HEAD_BYTES] !== VALUE) return false;
  const missing = Number(content.readBigUInt64LE(0)) - last.sequence - 1;
  if (missing < 1 || missing > distance / CHANGE_BYTES) return false;
  const block = blockOf(content);
  if (block === undefined || last.block === undefined) return true;
  return block.owner === last.block.owner && block.sequence !== last.block.sequence + 1;
}

/** Undefined if the record is not a block of a log, or too much of it is missing. */
function blockOf(record: Buffer): JournalBlock | undefined {
  if (record[HEAD_BYTES] !== VALUE) return undefined;
  const fields = new Varints(record, HEAD_BYTES + 1);
  const keyBytes = fields.next();
  const key = record.subarray(fields.at, fields.at + keyBytes);
  if (!isBlockKey(key)) return undefined;
  fields.at += keyBytes;
  fields.next();
  try {
    return { sequence: sequenceOf(key), owner: metaOf(record.subarray(fields.at)) };
  } catch {
    return undefined;
  }
}

/**
 * Removes unfinished writes, which LevelDB would take for damage, or read as new data. Nobody may
 * have the database open. Somebody may open it meanwhile, because LevelDB never appends to journals
 * that it finds.
 */
export async function cutUnfinished(unfinished: readonly Unfinished[]): Promise<void> {
  for (const { end, path } of unfinished) {
    const file = await open(path, 'r+');
    try {
      await file.truncate(end);
      await file.sync();
    } finally {
      await file.close();
    }
  }
}

/**
 * Makes the name of LevelDB's newest journal durable. LevelDB begins a new journal when the last
 * one is full, and syncs its content, but not its name. After a power cut the whole journal could
 * be missing.
 */
export class NewestJournal {
  readonly #folder: string;
  #file: number | undefined;

  private constructor(folder: string) {
    this.#folder = folder;
  }

  static async open(folder: string): Promise<NewestJournal> {
    const journal = new NewestJournal(folder);
    await journal.#find();
    return journal;
  }

  /** `write` must be durable when it resolves, except for the name of the journal. */
  async add(write: () => Promise<void>): Promise<void> {
    const before = this.#size();
    await write();
    if (this.#size() === before) await this.#find();
  }

  close(): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }

  /**
   * The system knows the size of an open file without the disk, so this is faster than another
   * thread.
   */
  #size(): number {
    return this.#file === undefined ? 0 : fstatSync(this.#file).size;
  }

  async #find(): Promise<void> {
    // Windows cannot sync names, and does not need to. Besides, an open file cannot be removed
    // there.
    if (process.platform === 'win32') return;
    await syncFolder(this.#folder);
    const numbers = (await readdir(this.#folder)).map((name) => journalNumber(name) ?? 0);
    const newest = String(Math.max(...numbers)).padStart(6, '0');
    this.close();
    this.#file = openSync(join(this.#folder, `${newest}.log`), 'r');
  }
}
