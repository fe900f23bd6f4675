// Reads LevelDB's MANIFEST, a journal of changes. It tells which tables and journals belong to the
// database. Others were never finished, or are no longer needed, and LevelDB removes them when it
// opens.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { damaged } from '../disk/index.ts';
import { isUnfinished, type Journal, readJournal } from './journal-format.ts';
import { Varints } from './varints.ts';

export interface Manifest {
  /** The length of each table, by its number. */
  readonly tables: ReadonlyMap<number, number>;
  /** Journals from this number on are not in tables yet. */
  readonly journalsFrom: number;
  /** Old releases of LevelDB have one more such journal. */
  readonly olderJournal: number;
  /** LevelDB's number for its last write at that time. */
  readonly sequence: number;
  /** The last change, if a power cut has left it incomplete. */
  readonly unfinished: Unfinished | undefined;
}

/** A journal whose last write was never finished. */
export interface Unfinished {
  readonly path: string;
  /** The byte at which that write begins. */
  readonly end: number;
}

/** The fields of a change. Fields that are not listed here contain one number. */
const [COMPARATOR, JOURNAL, NEXT, SEQUENCE, COMPACTED, REMOVED, ADDED, OLDER] = [
  1, 2, 3, 4, 5, 6, 7, 9,
];

/** Returns an empty manifest if LevelDB will create the database or refuse the folder. */
export async function readManifest(folder: string): Promise<Manifest> {
  const current = await readIfThere(join(folder, 'CURRENT'));
  if (current === undefined) await checkEmpty(folder);
  const name = /^(MANIFEST-\d+)\n$/.exec(current?.toString('latin1') ?? '')?.[1] ?? '';
  const path = join(folder, name);
  const bytes = name === '' ? undefined : await readIfThere(path);
  if (bytes === undefined) return new ManifestEdits();
  const journal = readJournal(bytes);
  const changes = new ManifestEdits();
  for (const record of journal.records) changes.add(record);
  if (journal.end === bytes.length) return changes;
  await checkUnfinished(folder, bytes, journal, changes);
  changes.unfinished = { path, end: journal.end };
  return changes;
}

class ManifestEdits implements Manifest {
  readonly tables = new Map<number, number>();
  journalsFrom = 0;
  olderJournal = 0;
  sequence = 0;
  /** The number of the next file. */
  next = 0;
  unfinished: Unfinished | undefined;

  add(change: Uint8Array): void {
    const fields = new Varints(change);
    while (fields.at < change.length) {
      const field = fields.next();
      if (field === COMPARATOR) {
        fields.skipText();
        continue;
      }
      // The level of the table that follows, or the whole field.
      const value = fields.next();
      if (field === JOURNAL) this.journalsFrom = value;
      if (field === NEXT) this.next = value;
      if (field === SEQUENCE) this.sequence = value;
      if (field === OLDER) this.olderJournal = value;
      if (field === COMPACTED) fields.skipText();
      if (field === REMOVED) this.tables.delete(fields.next());
      if (field !== ADDED) continue;
      const number = fields.next();
      this.tables.set(number, fields.next());
      // Skips the first and the last key.
      fields.skipText();
      fields.skipText();
    }
  }
}

/**
 * Rejects if the end of the MANIFEST is damaged rather than unfinished. One sign of damage is a
 * missing journal: LevelDB removes journals only after the change that makes them unnecessary is
 * durable.
 */
async function checkUnfinished(
  folder: string,
  bytes: Buffer,
  journal: Journal,
  { journalsFrom, next }: ManifestEdits,
): Promise<void> {
  const isLater = (content: Buffer): boolean => {
    const change = new ManifestEdits();
    change.add(content);
    return change.next >= next;
  };
  const numbers = (await readdir(folder)).map(journalNumber);
  const isNeeded = journalsFrom > 0 && !numbers.includes(journalsFrom);
  if (!isNeeded && isUnfinished(bytes, journal, isLater)) return;
  throw damaged(`the MANIFEST of ${folder} is damaged behind byte ${journal.end}`);
}

/**
 * Rejects if a folder without CURRENT contains data. LevelDB would take the folder for a new one,
 * and remove the data.
 */
async function checkEmpty(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    const isTable = name.endsWith('.ldb');
    if (!isTable && journalNumber(name) === undefined) continue;
    // An interrupted first start leaves an empty journal.
    const bytes = isTable ? undefined : await readIfThere(join(folder, name));
    if (isTable || (bytes !== undefined && readJournal(bytes).records.length > 0)) {
      throw damaged(`${folder} is damaged: it has ${name} and no CURRENT`);
    }
  }
}

export function journalNumber(name: string): number | undefined {
  const digits = /^(\d+)\.log$/.exec(name)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/**
 * Undefined if the file does not exist. Either a process that has the folder open has removed it,
 * or LevelDB will miss it, too.
 */
export async function readIfThere(path: string): Promise<Buffer | undefined> {
  try {
    return await readFile(path);
  } catch (error) {
    const { code } = error as { code?: string };
    if (code === 'EISDIR') throw damaged(`${path} is a directory instead of a file`);
    if (code !== 'ENOENT') throw error;
    return undefined;
  }
}
