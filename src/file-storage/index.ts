// A member's folder with a log in append-only files. Users import it as `coxswain/file`.
export { FileStorage, type FileStorageOptions } from './file-storage.ts';
export { FileVersionStore, type FileVersionStoreOptions } from './file-version-store.ts';
export { openSnapshotFolder } from './open-snapshot-folder.ts';
