// Stores keys with their versions on disk, for one process without a cluster.
import { diskSystem } from '../disk/index.ts';
import type { KvSettings } from '../kv/index.ts';
import { FileStorage, type FileStorageOptions } from './file-storage.ts';
import {
  type OpenedVersionStore,
  openVersionStore,
  VersionStore,
  type VersionStoreOptions,
} from './version-store/index.ts';

/**
 * Options of a `FileVersionStore`. `limits` and `requestTimeoutMs` are those of `RaftNode.open`.
 * The defaults also suit small disks.
 */
export interface FileVersionStoreOptions extends FileStorageOptions, VersionStoreOptions {}

/**
 * Stores keys with their versions in a directory. Pass it as `proposer` to `KvClient` or
 * `VersionManager`.
 */
export class FileVersionStore extends VersionStore {
  /**
   * Opens the directory, or creates it. Rejects with the errors of `FileStorage.open`. The given
   * settings take effect, and all others stay as they are in the directory. In a new directory,
   * `keepBytes` defaults to an eighth of the free space, and to 1 GiB at most.
   *
   * A directory that `LevelVersionStore` has written is refused with ERR_STORE_FORMAT. Move it with
   * `npx coxswain log convert`.
   */
  static async open(
    folder: string,
    settings: Partial<KvSettings> = {},
    options: FileVersionStoreOptions = {},
  ): Promise<FileVersionStore> {
    const kind = { system: diskSystem, open: FileStorage.open };
    return new FileVersionStore(await openVersionStore(folder, settings, options, kind));
  }

  private constructor(opened: OpenedVersionStore) {
    super(opened);
  }
}
