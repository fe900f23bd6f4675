// The files, directories and locks of a simulated disk, and the calls that a process makes on them.
import { dirname, join, normalize } from 'node:path';
import { CoxswainError } from '../../errors.ts';
import type { Files, FolderLock, OpenFile } from '../../level/index.ts';
import { Names } from './names.ts';
import type { Process } from './process.ts';
import { SimulatedFile } from './simulated-file.ts';

export class SimulatedVolume {
  readonly names: Names = new Names();
  readonly folders: Set<string> = new Set();
  /** The lock files and databases that the running process has open. */
  readonly locks: Set<string> = new Set();
  readonly #space: { freeBytes: number };
  readonly #confirmsEarly: boolean;

  /** Writes and removals change `space.freeBytes`. */
  constructor(space: { freeBytes: number }, confirmsEarly: boolean) {
    this.#space = space;
    this.#confirmsEarly = confirmsEarly;
  }

  filesOf(process: Process): Files {
    const names = this.names;
    const call = <T>(name: keyof Files, path: string, work: (path: string) => T): Promise<T> =>
      process.call(name, normalize(path), () => work(normalize(path)));
    return {
      makeFolder: (path) => call('makeFolder', path, (folder) => this.makeFolder(folder)),
      list: (path) => call('list', path, (folder) => this.list(folder)),
      open: (path, how) => call('open', path, (name) => this.#openFile(process, name, how)),
      rename: (from, to) =>
        call('rename', from, (old) => {
          const file = names.get(old);
          const path = normalize(to);
          if (file === undefined || !this.folders.has(dirname(path))) {
            throw systemError('ENOENT', 'no such file', old);
          }
          names.change([
            [old, undefined],
            [path, file],
          ]);
        }),
      remove: (path) =>
        call('remove', path, (name) => {
          const file = names.get(name);
          if (file === undefined) return;
          this.#space.freeBytes += file.size;
          names.change([[name, undefined]]);
        }),
      syncFolder: (path) =>
        call('syncFolder', path, (folder) => {
          if (!this.#confirmsEarly) names.syncFolder(folder);
        }),
      freeBytes: (path) => call('freeBytes', path, () => this.#space.freeBytes),
    };
  }

  /** A folder is durable at once. */
  makeFolder(folder: string): void {
    for (let at = folder; !this.folders.has(at); at = dirname(at)) this.folders.add(at);
  }

  list(folder: string): readonly string[] {
    if (!this.folders.has(folder)) throw systemError('ENOENT', 'no such folder', folder);
    const all = new Set([...this.names.paths, ...this.folders]);
    const inside = [...all].filter((path) => dirname(path) === folder && path !== folder);
    return inside.map((path) => path.slice(join(folder, '/').length));
  }

  #openFile(process: Process, path: string, how: 'read' | 'write' | 'create'): OpenFile {
    const isNew = how === 'create';
    const found = this.names.get(path);
    if (found === undefined && !(isNew && this.folders.has(dirname(path)))) {
      throw systemError('ENOENT', 'no such file', path);
    }
    const file = found ?? new SimulatedFile();
    if (found === undefined) this.names.change([[path, file]]);
    else if (isNew) {
      this.#space.freeBytes += file.size;
      file.clear();
    }
    return {
      size: () => process.call('size', path, () => file.size),
      read: (at, count) => process.call('read', path, () => file.read(at, count)),
      write: (at, bytes) =>
        process.call('write', path, () => {
          if (how === 'read') throw systemError('EBADF', 'bad file descriptor', path);
          this.take(path, Math.max(0, at + bytes.length - file.size));
          file.write(at, bytes);
        }),
      sync: async () => {
        try {
          await process.call('sync', path, () => this.#confirmsEarly || file.sync());
        } catch (error) {
          file.failSync();
          throw error;
        }
      },
      truncate: (bytes) =>
        process.call('truncate', path, () => {
          this.#space.freeBytes += Math.max(0, file.size - bytes);
          file.truncate(bytes);
        }),
      close: () => process.call('close', path, () => undefined),
    };
  }

  take(path: string, bytes: number): void {
    if (bytes > this.#space.freeBytes) throw systemError('ENOSPC', 'no space left on device', path);
    this.#space.freeBytes -= bytes;
  }

  async lockFolder(process: Process, folder: string): Promise<FolderLock> {
    const name = join(folder, 'lock');
    await process.call('lockFolder', folder, () => this.own(name));
    return {
      check: async () => undefined,
      close: () => process.call('unlockFolder', folder, () => void this.locks.delete(name)),
    };
  }

  /** Only one process at a time can have the file or database with that name open. */
  own(name: string): void {
    if (this.locks.has(name)) {
      throw new CoxswainError('ERR_STORE_LOCKED', `${name} is open`, { retryable: true });
    }
    this.locks.add(name);
  }
}

/** An error like those from node:fs. */
export function systemError(code: string, message: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${message}, '${path}'`), { code });
}
