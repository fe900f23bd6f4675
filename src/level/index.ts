/**
 * Durable storage in LevelDB. Pass a {@link LevelStorage} to `RaftNode.open` as `storage`. {@link
 * LevelVersionStore} stores keys for a single process, without a cluster.
 *
 * **Rank:** building blocks.
 *
 * ```ts
 * import { KvClient } from 'coxswain/kv';
 * import { LevelVersionStore } from 'coxswain/level';
 *
 * const store = await LevelVersionStore.open('./data');
 * await new KvClient({ proposer: store, namespace: 'flags' }).set('beta', true);
 * await store.close();
 * ```
 *
 * @module coxswain/level
 */

export type {
  Database,
  DiskSystem,
  Files,
  FolderLock,
  LogFile,
  LogFiles,
  OpenFile,
  Pair,
  System,
} from '../disk/index.ts';
export { LevelStorage, type LevelStorageOptions } from './level-storage.ts';
export { LevelVersionStore, type LevelVersionStoreOptions } from './level-version-store.ts';
