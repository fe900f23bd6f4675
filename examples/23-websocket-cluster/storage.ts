// The option `openStorage`: LevelDB, or with a URL, a log in PostgreSQL and snapshots in files.
import type { Storage } from 'coxswain';
import { openSnapshotFolder } from 'coxswain/file';
import { LevelStorage } from 'coxswain/level';
import { PostgresLogStore } from './postgres-log-store.ts';

export function storageOpener(url: string | undefined, schema: string) {
  return async (directory: string): Promise<Storage> => {
    if (!url) return LevelStorage.open(directory);
    const snapshots = await openSnapshotFolder(directory);
    const log = await PostgresLogStore.open(url, schema);
    return { log, snapshots, close: () => snapshots.close().finally(() => log.close()) };
  };
}
