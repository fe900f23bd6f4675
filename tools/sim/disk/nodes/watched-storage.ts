// Compares what a storage returns after a restart with what it had confirmed before: the log with
// one in memory that got the same writes, and the snapshots with the last one that was stored.
import type { LogStore, SnapshotStore, Storage } from '../../../../src/contracts/index.ts';
import { ConfirmedLog } from './confirmed-log.ts';

/** What a disk has confirmed to all its processes. */
export class Confirmed {
  readonly #log = new ConfirmedLog();
  #snapshot = 0;
  /** A store cannot notice that a snapshot was deleted. The node does, if it needs the snapshot. */
  readonly #mayMiss: () => boolean;
  readonly #fail: (message: string) => void;

  constructor(fail: (message: string) => void, mayMiss: () => boolean) {
    this.#fail = fail;
    this.#mayMiss = mayMiss;
  }

  /** The storage for the process that starts now. */
  watch(storage: Storage): Storage {
    return {
      log: this.#watchLog(storage.log),
      snapshots: this.#watchSnapshots(storage.snapshots),
      close: () => storage.close(),
    };
  }

  #watchLog(log: LogStore): LogStore {
    return {
      supports: log.supports,
      load: async () => {
        const found = await log.load();
        const fault = await this.#log.compare(log, found);
        if (fault !== undefined) this.#fail(fault);
        return found;
      },
      write: (batch) => this.#log.write(log, batch),
      read: (from, until, maxBytes) => log.read(from, until, maxBytes),
      close: () => log.close(),
    };
  }

  #watchSnapshots(snapshots: SnapshotStore): SnapshotStore {
    const stored = ({ index }: { readonly index: number }) => {
      this.#snapshot = Math.max(this.#snapshot, index);
    };
    return {
      save: async (info, chunks, signal) => {
        const snapshot = await snapshots.save(info, chunks, signal);
        stored(snapshot);
        return snapshot;
      },
      latest: async () => {
        const latest = await snapshots.latest();
        if ((latest?.index ?? 0) < this.#snapshot && !this.#mayMiss()) {
          this.#fail(`the snapshot at ${this.#snapshot} is gone; the latest is ${latest?.index}`);
        }
        // The node was told about this snapshot and relies on it.
        if (latest !== undefined) stored(latest);
        return latest;
      },
      read: (id, fromByte) => snapshots.read(id, fromByte),
      receive: async (snapshot) => {
        const sink = await snapshots.receive(snapshot);
        return {
          get received() {
            return sink.received;
          },
          write: (bytes) => sink.write(bytes),
          read: () => sink.read(),
          commit: async () => {
            await sink.commit();
            stored(snapshot);
          },
          discard: () => sink.discard(),
        };
      },
      prune: (keep) => snapshots.prune(keep),
      close: () => snapshots.close(),
    };
  }
}
