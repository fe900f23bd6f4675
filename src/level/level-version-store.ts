// Stores keys with their versions on disk, for one process without a cluster.
import {
  type OpenedVersionStore,
  openVersionStore,
  VersionStore,
  type VersionStoreOptions,
} from '../file/version-store/index.ts';
import type { KvSettings } from '../kv/index.ts';
import { LevelStorage, type LevelStorageOptions } from './level-storage.ts';
import { nodeSystem } from './node-system.ts';

/**
 * Options of a `LevelVersionStore`. `limits` and `requestTimeoutMs` are those of `RaftNode.open`.
 * The defaults also suit small disks.
 */
export interface LevelVersionStoreOptions extends LevelStorageOptions, VersionStoreOptions {}

/**
 * Stores keys with their versions in a directory. Pass it as `proposer` to `KvClient` or
 * `VersionManager`.
 */
export class LevelVersionStore extends VersionStore {
  /**
   * Opens the directory, or creates it. Rejects with the errors of `LevelStorage.open`. The given
   * settings take effect, and all others stay as they are in the directory. In a new directory,
   * `keepBytes` defaults to an eighth of the free space, and to 1 GiB at most.
   */
  static async open(
    folder: string,
    settings: Partial<KvSettings> = {},
    options: LevelVersionStoreOptions = {},
  ): Promise<LevelVersionStore> {
    const kind = { system: nodeSystem, open: LevelStorage.open };
    return new LevelVersionStore(await openVersionStore(folder, settings, options, kind));
  }

  private constructor(opened: OpenedVersionStore) {
    super(opened);
  }
}
