// Everything that a member stores on disk, in one folder: `vote`, `segments` and `snapshots`.
import { join } from 'node:path';
import {
  checkFolder,
  closeAll,
  type DiskSystem,
  diskError,
  diskSystem,
  FileSnapshotStore,
  FolderStorage,
  plainLogFiles,
  type Stores,
} from '../disk/index.ts';
import { verifyLatest } from '../formats/index.ts';
import { checkObject } from '../host/index.ts';
import { checkKnown } from '../lib/check-arguments.ts';
import { loadChecksum } from '../lib/checksum.ts';
import { FileLogStore } from './file-log-store.ts';
import { openVoteFile } from './vote-file.ts';

/** The options of `FileStorage.open`. */
export interface FileStorageOptions {
  /**
   * Files and time. Default: those of the operating system. Tests can pass one whose disks fail.
   */
  readonly system?: DiskSystem;
}

/**
 * Stores a member's log, vote and snapshots in a directory on disk, in files of its own.
 *
 * @category Building blocks
 */
export class FileStorage extends FolderStorage {
  /**
   * Opens a member's data directory, or creates it, readable for its owner only. One process at a
   * time can have it open. Rejects with ERR_INVALID_OPTION, ERR_STORE_LOCKED, ERR_STORE_CORRUPT,
   * ERR_STORE_FORMAT, ERR_DISK_FULL or ERR_STORE_FAILED.
   *
   * A directory that `LevelStorage` has written is refused with ERR_STORE_FORMAT. Move it with
   * `npx coxswain log convert`.
   */
  static async open(folder: string, options: FileStorageOptions = {}): Promise<FileStorage> {
    checkFolder(folder);
    checkObject('options', options);
    checkKnown('', options, ['system']);
    const { system = diskSystem } = options;
    const open = () => openStores(folder, system);
    return new FileStorage(open, await open(), (other) => FileStorage.open(other, options));
  }
}

async function openStores(path: string, system: DiskSystem): Promise<Stores> {
  const { clock, files } = system;
  const checksum = await loadChecksum();
  const opened: { close(): Promise<void> }[] = [];
  try {
    await files.makeFolder(path);
    // Nothing is read or written without the lock.
    const lock = await system.lockFolder?.(path);
    if (lock !== undefined) opened.unshift(lock);
    // A conversion may have renamed the vote file without making that durable.
    await files.syncFolder(path);
    const logFiles = (await system.openLogFiles?.()) ?? plainLogFiles(files);
    opened.unshift(logFiles);
    const voteFile = await openVoteFile({ folder: path, files, logFiles, checksum });
    opened.unshift(voteFile);
    const folder = join(path, 'segments');
    await files.makeFolder(folder);
    const snapshots = await FileSnapshotStore.open(join(path, 'snapshots'), files);
    const freeBytes = () => files.freeBytes(path);
    const verifiedUpTo = async () => (await verifyLatest(snapshots))?.index ?? 0;
    const parts = { folder, files, checksum, clock, logFiles, voteFile, lock };
    return { log: new FileLogStore({ ...parts, freeBytes, verifiedUpTo }), snapshots };
  } catch (cause) {
    await closeAll(opened).catch(() => undefined);
    throw diskError(`open ${path}`, cause);
  }
}
