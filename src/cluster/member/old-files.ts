// The files in a data directory that a purge has to find: copies of old data, and old snapshots.
import { join } from 'node:path';
import { diskError, type TreeSystem } from '../../disk/index.ts';

/** `machine-files.ts` and `set-aside.ts` create these. */
const COPY = /^(lost|before-replay|damaged\.partial|damaged-\d{8}T\d+Z)$/;
/** `log convert` leaves LevelDB's files in `log`. A directory with other files is the user's. */
const OF_LEVEL_DB = /^(CURRENT|LOCK|LOG(\.old)?|MANIFEST-\d+|\d+\.(log|ldb|sst|dbtmp))$/;

/** The data from before a purge, in a member's storage and beside it. */
export interface OldData {
  /** False if the storage may keep what it has removed. */
  readonly canErase: boolean;
  /** The paths of the subdirectories with old data. */
  copies(): readonly string[];
  /** Names the data from before this entry that the storage has not deleted yet. */
  leftBefore(index: number): readonly string[];
  /** Deletes the copies and what an unfinished transfer has left. Resolves with the copies. */
  remove(index: number): Promise<readonly string[]>;
}

export class OldFiles implements OldData {
  readonly canErase = true;
  readonly #folder: string;
  readonly #system: TreeSystem;

  constructor(folder: string, system: TreeSystem) {
    this.#folder = folder;
    this.#system = system;
  }

  copies(): readonly string[] {
    const isOldLog = (path: string) => {
      const names = this.#namesIn(path);
      return names.length > 0 && names.every((name) => OF_LEVEL_DB.test(name));
    };
    return this.#system.tree.entries(this.#folder).flatMap((entry) => {
      const path = join(this.#folder, entry.name);
      if (COPY.test(entry.name)) return path;
      return entry.name === 'log' && entry.isDirectory() && isOldLog(path) ? path : [];
    });
  }

  leftBefore(index: number): readonly string[] {
    return this.#inSnapshots(index).filter((path) => !path.endsWith('.part'));
  }

  /** Without an index, it leaves the snapshots alone. */
  async remove(index?: number): Promise<readonly string[]> {
    try {
      const copies = this.copies();
      const snapshots = index === undefined ? undefined : this.#inSnapshots(index);
      for (const path of [...copies, ...(snapshots ?? [])]) {
        await this.#system.tree.remove(path);
      }
      if (snapshots) await this.#system.files.syncFolder(join(this.#folder, 'snapshots'));
      await this.#system.files.syncFolder(this.#folder);
      return copies;
    } catch (cause) {
      throw diskError(`delete old data from ${this.#folder}`, cause);
    }
  }

  /** The name of a snapshot begins with its index. */
  #inSnapshots(before: number): readonly string[] {
    const folder = join(this.#folder, 'snapshots');
    const isOld = (name: string) =>
      Number(/^(\d+)-.*\.(snapshot|saving|part)$/.exec(name)?.[1]) < before;
    return this.#namesIn(folder).flatMap((name) => (isOld(name) ? join(folder, name) : []));
  }

  #namesIn(folder: string): readonly string[] {
    return this.#system.tree.entries(folder).map(({ name }) => name);
  }
}
