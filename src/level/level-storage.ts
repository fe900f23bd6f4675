// Everything that a member stores on disk, in one folder: `vote`, `log` and `snapshots`.
import { join } from 'node:path';
import {
  checkFolder,
  closeAll,
  type Database,
  diskError,
  FileSnapshotStore,
  FolderStorage,
  type Stores,
  type System,
} from '../disk/index.ts';
import { checkObject } from '../host/index.ts';
import { checkKnown } from '../lib/check-arguments.ts';
import { loadChecksum } from '../lib/checksum.ts';
import { LevelLogStore } from './level-log-store.ts';
import { nodeSystem } from './node-system.ts';
import { type LevelVoteSlots, openVoteFile } from './vote-file.ts';

/** The options of `LevelStorage.open`. */
export interface LevelStorageOptions {
  /**
   * Files, LevelDB and time. Default: those of the operating system. Tests can pass one whose disks
   * fail.
   */
  readonly system?: System;
}

/** Stores a member's log in LevelDB, and its vote and snapshots in files of the same directory. */
export class LevelStorage extends FolderStorage {
  /**
   * Opens a member's data directory, or creates it, readable for its owner only. One process at a
   * time can have it open. Rejects with ERR_INVALID_OPTION, ERR_STORE_LOCKED, ERR_STORE_CORRUPT,
   * ERR_STORE_FORMAT, ERR_DISK_FULL or ERR_STORE_FAILED.
   */
  static async open(folder: string, options: LevelStorageOptions = {}): Promise<LevelStorage> {
    checkFolder(folder);
    checkObject('options', options);
    checkKnown('', options, ['system']);
    const { system = nodeSystem } = options;
    const open = () => openStores(folder, system);
    return new LevelStorage(open, await open(), (other) => LevelStorage.open(other, options));
  }
}

async function openStores(folder: string, system: System): Promise<Stores> {
  const { clock, files } = system;
  const checksum = await loadChecksum();
  const opened: { close(): Promise<void> }[] = [];
  try {
    await files.makeFolder(folder);
    // Nothing is read or written without the lock. Earlier releases only respect LevelDB's own one.
    const lock = await system.lockFolder?.(folder);
    if (lock !== undefined) opened.unshift(lock);
    const database = await system.openDatabase(join(folder, 'log'));
    opened.unshift(database);
    const voteFile = await openVoteFile(folder, files, checksum);
    opened.unshift(voteFile);
    await recordDamage(database, voteFile);
    const snapshots = await FileSnapshotStore.open(join(folder, 'snapshots'), files);
    const freeBytes = () => files.freeBytes(folder);
    const log = new LevelLogStore({ checksum, clock, database, freeBytes, lock, voteFile });
    return { log, snapshots };
  } catch (cause) {
    await closeAll(opened).catch(() => undefined);
    throw diskError(`open ${folder}`, cause);
  }
}

/**
 * Remembers that LevelDB has dropped entries. It reports that only once or twice, but they stay
 * missing.
 */
async function recordDamage({ dropped }: Database, voteFile: LevelVoteSlots): Promise<void> {
  if (dropped === undefined || voteFile.record.damage !== '') return;
  await voteFile.write({ damage: dropped });
}
