// The subdirectory in which a restore writes its store. While it exists, the data directory around
// it may lack any of its files, and must not be opened.
import { CoxswainError } from '../errors.ts';

export const UNFINISHED_RESTORE = 'restore.partial';

export function unfinishedRestore(folder: string): CoxswainError {
  const message =
    `${folder} contains an unfinished restore: unless that command is still running, empty the ` +
    'directory, and run the command again';
  return new CoxswainError('ERR_STORE_CORRUPT', message);
}

/** `names` is the content of the folder. Throws ERR_STORE_CORRUPT. */
export function checkRestoreFinished(folder: string, names: readonly string[]): void {
  if (names.includes(UNFINISHED_RESTORE)) throw unfinishedRestore(folder);
}
