// Storage in memory, for tests and examples. Nothing survives the end of the process.
import type { LogStore, SnapshotStore, Storage } from '../contracts/index.ts';
import { MemoryLogStore } from './memory-log-store.ts';
import { MemorySnapshotStore } from './memory-snapshot-store.ts';

/**
 * Keeps a member's log, vote and snapshots in memory. They are lost when the process ends.
 *
 * @category In-memory cluster
 */
export class MemoryStorage implements Storage {
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;

  constructor() {
    const snapshots = new MemorySnapshotStore();
    // Loading the log opens the whole storage again: a snapshot store has no such call of its own.
    this.log = new MemoryLogStore(() => snapshots.open());
    this.snapshots = snapshots;
  }

  async close(): Promise<void> {
    await Promise.all([this.log.close(), this.snapshots.close()]);
  }
}
