// Tells a purge what a custom storage still has. Its files are unknown, so only the calls that have
// resolved count, and only if the storage promises that those calls erase.
import type { SnapshotStore, Storage, StoredLog } from '../../contracts/index.ts';
import { FileSnapshotStore } from '../../disk/index.ts';
import { Mutex } from '../../machines/hosting/core/mutex.ts';
import type { OldData, OldFiles } from './old-files.ts';

export class CustomErasure implements OldData {
  canErase = false;
  readonly #files: OldFiles;
  readonly #receiving = new Mutex();
  #snapshots: SnapshotStore | undefined;
  #base = 0;
  /** The snapshots that the last `prune` has kept. */
  #kept: readonly string[] = [];
  /** The index of the last snapshot that this process has begun to receive. */
  #received = 0;

  constructor(files: OldFiles) {
    this.#files = files;
  }

  /** Returns the storage for the node. `storage` and its log must be plain objects. */
  watch(storage: Storage, stored: StoredLog, isBuiltIn: boolean): Storage {
    const { log, snapshots } = storage;
    const logErases = log.seal !== undefined || !log.supports.durable;
    const snapshotsErase =
      isBuiltIn || snapshots.isInMemory === true || snapshots instanceof FileSnapshotStore;
    this.canErase = log.supports.erases ?? (logErases && snapshotsErase);
    this.#snapshots = snapshots;
    this.#base = stored.base.index;
    const write: typeof log.write = async (batch) => {
      await log.write(batch);
      this.#base = batch.compactTo ?? batch.reset?.index ?? this.#base;
    };
    return { ...storage, log: { ...log, write }, snapshots: this.#watchSnapshots(snapshots) };
  }

  copies(): readonly string[] {
    return this.#files.copies();
  }

  leftBefore(index: number): readonly string[] {
    if (this.#base < index) return ['a part of the log'];
    if (this.#kept.length === 0) return ['an earlier snapshot'];
    // The id of a snapshot begins with its index.
    return this.#kept.filter((id) => Number.parseInt(id, 10) < index).map((id) => `snapshot ${id}`);
  }

  async remove(index: number): Promise<readonly string[]> {
    await this.#receiving.run(async () => {
      if (this.#received >= index) return;
      // Only the start of another transfer deletes what an unfinished one has left.
      const empty = { id: `${index}-purge`, index, term: 1, header: Uint8Array.of(0), bytes: 1 };
      await (await this.#snapshots?.receive(empty))?.discard();
    });
    return this.#files.remove();
  }

  #watchSnapshots(snapshots: SnapshotStore): SnapshotStore {
    return {
      isInMemory: snapshots.isInMemory === true,
      save: (...args) => snapshots.save(...args),
      latest: () => snapshots.latest(),
      read: (id, fromByte) => snapshots.read(id, fromByte),
      receive: async (snapshot) =>
        this.#receiving.run(async () => {
          const sink = await snapshots.receive(snapshot);
          this.#received = snapshot.index;
          return sink;
        }),
      prune: async (keep) => {
        await snapshots.prune(keep);
        this.#kept = keep;
      },
      close: () => snapshots.close(),
    };
  }
}
