// Converts the folder of a stopped member from LevelStorage to FileStorage.
import { chown, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { LogPosition } from '../contracts/index.ts';
import { checkFolder, diskError, diskSystem, type System } from '../disk/index.ts';
import { checkBoolean, checkObject } from '../host/index.ts';
import { LevelStorage } from '../level/index.ts';
import { checkKnown } from '../lib/check-arguments.ts';
import { invalidArgument } from '../lib/error-helpers.ts';
import { backupFile } from './backup-file.ts';
import { convertFolder, replaceVote } from './convert-folder.ts';
import { sourceOf } from './folder.ts';
import { kindOf } from './folder-kind.ts';
import { openMember } from './stored-member.ts';

/** The options of `convert`. */
export interface ConvertOptions {
  /**
   * Removes the log that `LevelStorage` has written, once it was copied. It can also be removed
   * later, with another call. Default false.
   */
  readonly remove?: boolean;
}

/** The result of `convert`. */
export interface Conversion {
  /** False if the directory was for `FileStorage` already. */
  readonly isNew: boolean;
  /** The position of the last entry. */
  readonly last: LogPosition;
}

/**
 * Moves the data directory of a stopped member from `LevelStorage` to `FileStorage`, in place. The
 * member stays the same, with its identity, vote, log and snapshots: open it with `FileStorage`
 * from now on. `LevelStorage` refuses the directory with ERR_STORE_FORMAT.
 *
 * If it fails or is interrupted, `LevelStorage` opens the directory as before, and the next call
 * starts over. Rejects with ERR_INVALID_OPTION if no member has used the directory, and with
 * ERR_STORE_… or ERR_DISK_FULL if the directory is in use or damaged, or there is no room for a
 * copy.
 */
export async function convert(folder: string, options: ConvertOptions = {}): Promise<Conversion> {
  checkFolder(folder);
  checkObject('options', options);
  checkKnown('', options, ['remove']);
  const { remove = false } = options;
  checkBoolean('remove', remove);
  const open = await sourceOf(folder);
  if (open.archive !== undefined) {
    throw invalidArgument(`${folder} has scheduled backups, and is no data directory of a member`);
  }
  if ((await backupFile(folder)) !== undefined) {
    throw invalidArgument(`${folder} is a backup in one file, and no data directory of a member`);
  }
  const isNew = (await kindOf(folder, diskSystem.files)) === 'level';
  if (isNew) await convertWith(folder, undefined);
  // The old log goes only if a node could open the new one.
  const [{ log }, storage] = await openMember(open);
  try {
    if (remove) await removeOldLog(folder);
  } finally {
    await storage.close();
  }
  return { isNew, last: log.last };
}

/** Without a system, that of the storages is used. */
export async function convertWith(folder: string, system: System | undefined): Promise<void> {
  const source = await LevelStorage.open(folder, system === undefined ? {} : { system });
  try {
    const made = system === undefined ? await giverTo(join(folder, 'vote')) : async () => undefined;
    const disk = system ?? diskSystem;
    await convertFolder(folder, source, disk, made);
    // Windows does not replace open files. So if another process opens the folder now, this fails.
    // Elsewhere, the folder stays locked.
    if (process.platform === 'win32') await source.close();
    await replaceVote(folder, disk.files);
  } finally {
    await source.close();
  }
}

/**
 * The user of the member has written the vote file, and must be able to open the new files when
 * root has run the tool.
 */
async function giverTo(vote: string): Promise<(path: string) => Promise<void>> {
  if (process.geteuid?.() !== 0) return async () => undefined;
  const { gid, uid } = await stat(vote);
  return (path) => chown(path, uid, gid);
}

async function removeOldLog(folder: string): Promise<void> {
  const path = join(folder, 'log');
  try {
    // An interrupted conversion may have replaced the vote file, but not durably.
    await diskSystem.files.syncFolder(folder);
    await rm(path, { recursive: true, force: true });
  } catch (cause) {
    throw diskError(`remove ${path}`, cause);
  }
}
