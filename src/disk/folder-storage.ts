// The storage of a member in one folder. A node closes its storage, and another node may open it
// again later, so the folder is opened again for it.
import type { LogStore, SnapshotStore, Storage, StoredLog } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { invalidOption } from '../host/index.ts';

/** The open stores of a directory. */
export type Stores = Pick<Storage, 'log' | 'snapshots'>;

export class FolderStorage implements Storage {
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
  readonly openNew: (folder: string) => Promise<Storage>;
  readonly #open: () => Promise<Stores>;
  #stores: Stores;
  /** Undefined while it is open. */
  #closed: Promise<void> | undefined;
  /** Is set while the folder is being opened again. */
  #opening: Promise<void> | undefined;
  /** True while a node uses it. */
  #isLoaded = false;

  /** `open` opens the directory again. `stores` are what it returned the first time. @internal */
  protected constructor(
    open: () => Promise<Stores>,
    stores: Stores,
    openNew: (folder: string) => Promise<Storage>,
  ) {
    this.openNew = openNew;
    this.#open = open;
    this.#stores = stores;
    const log = () => this.#stores.log;
    const snapshots = () => this.#stores.snapshots;
    this.log = {
      supports: stores.log.supports,
      load: () => this.#load(),
      write: (batch) => log().write(batch),
      read: (from, until, maxBytes) => log().read(from, until, maxBytes),
      health: () => log().health?.() ?? {},
      close: () => log().close(),
      checkFiles: async () => log().checkFiles?.(),
      ...(stores.log.checkRecords && {
        async *checkRecords() {
          yield* log().checkRecords?.() ?? [];
        },
      }),
      ...(stores.log.seal && { seal: async () => (await log().seal?.()) ?? (() => true) }),
    };
    this.snapshots = {
      save: (...args) => snapshots().save(...args),
      latest: () => snapshots().latest(),
      read: (id, fromByte) => snapshots().read(id, fromByte),
      receive: (snapshot) => snapshots().receive(snapshot),
      prune: (keep) => snapshots().prune(keep),
      close: () => snapshots().close(),
    };
  }

  async close(): Promise<void> {
    await this.#opening?.catch(() => undefined);
    this.#closed ??= closeStores(this.#stores);
    this.#isLoaded = false;
    await this.#closed;
  }

  async #load(): Promise<StoredLog> {
    if (this.#isLoaded) {
      const message = 'another node already uses this storage: open one for each node';
      throw new CoxswainError('ERR_STORE_LOCKED', message, { retryable: true });
    }
    this.#isLoaded = true;
    if (this.#closed !== undefined) {
      this.#opening = this.#reopen(this.#closed);
      await this.#opening;
    }
    return this.#stores.log.load();
  }

  async #reopen(closed: Promise<void>): Promise<void> {
    try {
      await closed;
      this.#stores = await this.#open();
      this.#closed = undefined;
    } catch (cause) {
      this.#isLoaded = false;
      throw cause;
    } finally {
      this.#opening = undefined;
    }
  }
}

/** Closes the log last, because it holds the lock. */
async function closeStores({ log, snapshots }: Stores): Promise<void> {
  try {
    await snapshots.close();
  } finally {
    await log.close();
  }
}

/** Throws ERR_INVALID_OPTION. */
export function checkFolder(folder: unknown): asserts folder is string {
  if (typeof folder === 'string' && folder !== '' && !folder.includes('\0')) return;
  throw invalidOption('folder', folder, 'the path of a data directory');
}
