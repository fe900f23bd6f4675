// The snapshots of `FileStorage` by themselves, for hosts that have a log store of their own.
import type { SnapshotStore } from '../contracts/index.ts';
import { checkFolder, diskError, diskSystem, FileSnapshotStore } from '../disk/index.ts';

/**
 * Opens a `SnapshotStore` that keeps each snapshot as a file, as `FileStorage` does. With a
 * `LogStore` of your own, it makes a `Storage`. The directory is created if it does not exist, and
 * must hold nothing else. It is not locked, so your log store has to keep a second process out.
 *
 * Rejects with ERR_INVALID_OPTION, ERR_DISK_FULL or ERR_STORE_FAILED.
 */
export async function openSnapshotFolder(folder: string): Promise<SnapshotStore> {
  checkFolder(folder);
  try {
    return await FileSnapshotStore.open(folder, diskSystem.files);
  } catch (cause) {
    throw diskError(`open ${folder}`, cause);
  }
}
