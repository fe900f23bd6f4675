// Keeps space free for the next snapshot on a disk where one has failed for lack of space.
// Otherwise the log would only grow, until nothing could be written any more, not even what would
// make room.
import type { SnapshotStore, Storage } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';

/**
 * Returns the same storage. After each snapshot it calls `tell` with the bytes that the next one
 * needs.
 */
export function tellingRoom(storage: Storage, tell: (bytes: number) => void): Storage {
  const { log, snapshots } = storage;
  const openNew = storage.openNew?.bind(storage);
  const save: SnapshotStore['save'] = async (...args) => {
    try {
      const saved = await snapshots.save(...args);
      tell(0);
      return saved;
    } catch (error) {
      // The next one needs at least about as much as the last one.
      if (isFull(error)) tell((await snapshots.latest().catch(() => undefined))?.bytes ?? 0);
      throw error;
    }
  };
  return {
    log,
    snapshots: {
      save,
      latest: () => snapshots.latest(),
      read: (id, fromByte) => snapshots.read(id, fromByte),
      receive: (snapshot) => snapshots.receive(snapshot),
      prune: (keep) => snapshots.prune(keep),
      close: () => snapshots.close(),
    },
    ...(openNew === undefined ? {} : { openNew }),
    close: () => storage.close(),
  };
}

function isFull(error: unknown): boolean {
  return error instanceof CoxswainError && error.code === 'ERR_DISK_FULL';
}
