/**
 * Durable storage in append-only files, the usual choice in production. Pass a {@link FileStorage}
 * to `RaftNode.open` as `storage`. {@link FileVersionStore} stores keys for a single process,
 * without a cluster.
 *
 * **Rank:** building blocks.
 *
 * ```ts
 * import { FileVersionStore } from 'coxswain/file';
 * import { KvClient } from 'coxswain/kv';
 *
 * const store = await FileVersionStore.open('./data');
 * await new KvClient({ proposer: store, namespace: 'flags' }).set('beta', true);
 * await store.close();
 * ```
 *
 * @module coxswain/file
 */

export type { DiskSystem, Files, FolderLock, LogFile, LogFiles, OpenFile } from '../disk/index.ts';
export { FileStorage, type FileStorageOptions } from './file-storage.ts';
export { FileVersionStore, type FileVersionStoreOptions } from './file-version-store.ts';
export { openSnapshotFolder } from './open-snapshot-folder.ts';
