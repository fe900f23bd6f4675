// The disk of a member in a test cluster. It outlives the member's processes, and each of them can
// use it only until it crashes.
import type { SideFiles } from '../../cluster/internal.ts';
import type { LogEntry, Storage } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { MemoryStorage } from '../../memory/index.ts';

export interface MountedDisk {
  readonly storage: Storage;
  readonly files: SideFiles;
  /** Nothing that the process does afterwards reaches the disk. */
  unmount(): Promise<void>;
}

/** The gray failures of a disk. A simulation may change them at any time. */
export interface DiskFailures {
  /** Each write waits for the returned promise first. */
  delay?: () => Promise<void>;
  /** The free space that the log store reports. */
  freeBytes?: number;
  /** The index of an entry that cannot be read back. */
  damagedIndex?: number;
}

export class MemoryDisk {
  readonly failures: DiskFailures = {};
  /** The side files, by name. */
  readonly files: Map<string, Buffer> = new Map();
  readonly #storage = new MemoryStorage();

  mount(member: string): MountedDisk {
    const { log, snapshots } = this.#storage;
    let isMounted = true;
    const mounted = async <T>(use: () => T | Promise<T>): Promise<T> => {
      if (isMounted) return use();
      throw new CoxswainError('ERR_STORE_FAILED', `${member} has crashed`, { outcome: 'unknown' });
    };
    const { failures } = this;
    const writing = <T>(use: () => T | Promise<T>): Promise<T> =>
      failures.delay?.().then(() => mounted(use)) ?? mounted(use);
    const closing = (part: { close(): Promise<void> }) => async () => {
      if (isMounted && failures.delay !== undefined) await failures.delay();
      if (isMounted) await part.close();
    };
    const read: Storage['log']['read'] = (from, until, maxBytes) => {
      const entries = log.read(from, until, maxBytes);
      const { damagedIndex } = failures;
      return damagedIndex === undefined ? entries : checkEntries(entries, damagedIndex);
    };
    const storage: Storage = {
      log: {
        supports: log.supports,
        load: () => mounted(() => log.load()),
        write: (batch) => writing(() => log.write(batch)),
        read: (from, until, maxBytes) => mounted(() => read(from, until, maxBytes)),
        health: () => (failures.freeBytes === undefined ? {} : { freeBytes: failures.freeBytes }),
        close: closing(log),
      },
      snapshots: {
        save: (info, chunks, signal) => writing(() => snapshots.save(info, chunks, signal)),
        latest: () => mounted(() => snapshots.latest()),
        read: (id, fromByte) => snapshots.read(id, fromByte),
        receive: (snapshot) => writing(() => snapshots.receive(snapshot)),
        prune: (keep) => writing(() => snapshots.prune(keep)),
        close: closing(snapshots),
      },
      close: closing(this.#storage),
    };
    const unmount = () => {
      const closed = isMounted ? this.#storage.close() : Promise.resolve();
      isMounted = false;
      return closed;
    };
    return { storage, files: this.#sideFiles(member, writing), unmount };
  }

  #sideFiles(member: string, mounted: <T>(use: () => T) => Promise<T>): SideFiles {
    const { files } = this;
    const write = (name: string, content: string | Iterable<Uint8Array>) =>
      mounted(() => {
        const bytes =
          typeof content === 'string' ? Buffer.from(content) : Buffer.concat([...content]);
        files.set(name, bytes);
      });
    return {
      hasStore: true,
      pathOf: (name) => `${member}/${name}`,
      has: (name) => files.has(name),
      readJson: async (name) => (files.has(name) ? JSON.parse(String(files.get(name))) : undefined),
      write,
      // Nobody could open a copy in memory, so only its name is kept.
      copyStore: (name) => write(name, ''),
    };
  }
}

async function checkEntries(
  reading: Promise<readonly LogEntry[]>,
  damagedIndex: number,
): Promise<readonly LogEntry[]> {
  const entries = await reading;
  if (!entries.some(({ index }) => index === damagedIndex)) return entries;
  const message = `the record of entry ${damagedIndex} is damaged`;
  throw new CoxswainError('ERR_STORE_CORRUPT', message, { index: damagedIndex });
}
