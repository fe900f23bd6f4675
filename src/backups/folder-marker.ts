// Tells a backup directory from an empty one in its place, such as the mount point of a network
// share that is not mounted. Backups there would be lost together with the member's own disk.
import { stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CoxswainError } from '../errors.ts';

export const FOLDER_MARKER = '.coxswain-backups';

/** Remembers across restarts which directory has had a marker. */
export interface FolderRecord {
  has(folder: string): Promise<boolean>;
  /** It can be repeated, and never rejects. */
  add(folder: string): Promise<void>;
}

/** The directory has had a marker, and has none now. */
export class LostFolderError extends CoxswainError {}

export class FolderMarker {
  readonly records: Set<FolderRecord> = new Set();
  readonly #folder: string;
  readonly #path: string;
  #wasSeen = false;

  constructor(folder: string) {
    this.#folder = folder;
    this.#path = join(folder, FOLDER_MARKER);
  }

  /** Resolves with false for a directory that is new. Rejects with a `LostFolderError`. */
  async check(): Promise<boolean> {
    // This comes first, because another call may create the marker meanwhile.
    let isExpected = this.#wasSeen;
    for (const record of this.records) isExpected ||= await record.has(this.#folder);
    const found = await stat(this.#path).catch(unlessCode('ENOENT'));
    if (found !== undefined) await this.#remember();
    else if (isExpected) {
      const message =
        `the backup directory ${this.#folder} has vanished, or has lost its marker file. If it ` +
        'is on a network share, mount that share. If you have removed the backups on purpose, ' +
        `or this host is to have its own, create the directory and the empty file ${this.#path}`;
      throw new LostFolderError('ERR_STORE_FAILED', message);
    }
    return found !== undefined;
  }

  /** `sync` makes the directory durable, which must precede the records. */
  async create(sync: () => Promise<void>): Promise<void> {
    await writeFile(this.#path, '', { flag: 'wx', mode: 0o600 }).catch(unlessCode('EEXIST'));
    await sync();
    await this.#remember();
  }

  async #remember(): Promise<void> {
    this.#wasSeen = true;
    for (const record of this.records) await record.add(this.#folder);
  }
}

export function unlessCode(code: string): (error: NodeJS.ErrnoException) => undefined {
  return (error) => {
    if (error.code !== code) throw error;
  };
}
