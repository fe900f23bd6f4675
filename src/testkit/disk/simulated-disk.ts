// A simulated disk that outlives the processes that use it. A power cut keeps what was synced, and
// can lose of the rest whatever a real disk can lose.
import { dirname, join, normalize } from 'node:path';
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { Database, Files, FolderLock, OpenFile, Pair, System } from '../../level/index.ts';
import { Random } from '../simulator/index.ts';
import { Names } from './names.ts';
import { type DiskHook, Process } from './process.ts';
import { SimulatedFile } from './simulated-file.ts';
import { SimulatedPairs } from './simulated-pairs.ts';

/** The options of a `SimulatedDisk`. */
export interface SimulatedDiskOptions {
  /** The clock of the processes that use it. */
  readonly clock: Pick<Clock, 'now' | 'after'>;
  /** The seed that decides what a power cut leaves of data that was not synced. Default 1. */
  readonly seed?: number;
  /** Sees every call, and can delay it or make it fail. */
  readonly hook?: DiskHook;
  /** The disk confirms data before it has stored it. No store can survive that. Default false. */
  readonly confirmsEarly?: boolean;
}

/** The bytes of a file, or the pairs of a database. */
export type Content = Uint8Array | readonly Pair[];

/** An in-memory disk for the storages, which injects faults and simulates power cuts. */
export class SimulatedDisk {
  /** Free space in bytes. Writes that need more fail with ENOSPC. At first there is no limit. */
  freeBytes: number = Number.MAX_SAFE_INTEGER;
  readonly #clock: SimulatedDiskOptions['clock'];
  readonly #hook: DiskHook | undefined;
  readonly #confirmsEarly: boolean;
  readonly #random: Random;
  readonly #folders = new Set<string>();
  readonly #names = new Names();
  readonly #databases = new Map<string, SimulatedPairs>();
  readonly #open = new Set<string>();
  #process: Process;
  #system: System;

  constructor(options: SimulatedDiskOptions) {
    this.#clock = options.clock;
    this.#hook = options.hook;
    this.#confirmsEarly = options.confirmsEarly ?? false;
    this.#random = new Random(options.seed ?? 1, 'disk');
    this.#process = new Process(this.#hook);
    this.#system = this.#systemOf(this.#process);
  }

  /** The disk for the process that runs now. After its end, the next process needs another one. */
  get system(): System {
    return this.#system;
  }

  /**
   * Ends the process. Calls that are in progress stop where they are, and nobody gets their
   * answers. What the process has written stays, since the system has it.
   */
  kill(): void {
    this.#process.isOver = true;
    this.#open.clear();
    this.#process = new Process(this.#hook);
    this.#system = this.#systemOf(this.#process);
  }

  /** Like `kill`, but data that was not synced can be lost, sector by sector and name by name. */
  cutPower(): void {
    this.kill();
    this.#names.cutPower(this.#random);
    for (const pairs of this.#databases.values()) pairs.cutPower(this.#random);
  }

  /** The paths of all files, and the folders of all databases. */
  get paths(): readonly string[] {
    return [...this.#names.paths, ...this.#databases.keys()];
  }

  /** A copy of the contents; undefined when there are none. */
  get(path: string): Content | undefined {
    const file = this.#names.get(path);
    return file === undefined ? this.#databases.get(path)?.read() : file.read(0, file.size);
  }

  /**
   * Damages the disk: replaces the contents durably, or removes them. `dropped` is what LevelDB
   * reports about that, the next two times that it opens the database.
   */
  put(path: string, content: Content | undefined, dropped?: string): void {
    if (this.#databases.delete(path)) this.#folders.delete(path);
    this.#names.change([[path, undefined]]);
    if (content instanceof Uint8Array) {
      this.#names.change([[path, new SimulatedFile(content)]]);
    } else if (content !== undefined) {
      this.#makeFolder(path);
      this.#databases.set(path, new SimulatedPairs(content, dropped));
    }
    this.#names.syncFolder(dirname(path));
  }

  #systemOf(process: Process): System {
    const { after, now } = boundTo(this.#clock);
    return {
      clock: {
        now,
        after: (delayMs, callback) => after(delayMs, () => process.isOver || callback()),
      },
      files: this.#filesOf(process),
      lockFolder: (folder) => this.#lockFolder(process, normalize(folder)),
      openDatabase: (folder) => this.#openDatabase(process, normalize(folder)),
    };
  }

  #filesOf(process: Process): Files {
    const names = this.#names;
    const call = <T>(name: keyof Files, path: string, work: (path: string) => T): Promise<T> =>
      process.call(name, normalize(path), () => work(normalize(path)));
    return {
      makeFolder: (path) => call('makeFolder', path, (folder) => this.#makeFolder(folder)),
      list: (path) => call('list', path, (folder) => this.#list(folder)),
      open: (path, how) => call('open', path, (name) => this.#openFile(process, name, how)),
      rename: (from, to) =>
        call('rename', from, (old) => {
          const file = names.get(old);
          const path = normalize(to);
          if (file === undefined || !this.#folders.has(dirname(path))) {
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
          this.freeBytes += file.size;
          names.change([[name, undefined]]);
        }),
      syncFolder: (path) =>
        call('syncFolder', path, (folder) => {
          if (!this.#confirmsEarly) names.syncFolder(folder);
        }),
      freeBytes: (path) => call('freeBytes', path, () => this.freeBytes),
    };
  }

  /** A folder is durable at once. */
  #makeFolder(folder: string): void {
    for (let at = folder; !this.#folders.has(at); at = dirname(at)) this.#folders.add(at);
  }

  #list(folder: string): readonly string[] {
    if (!this.#folders.has(folder)) throw systemError('ENOENT', 'no such folder', folder);
    const all = new Set([...this.#names.paths, ...this.#folders]);
    const inside = [...all].filter((path) => dirname(path) === folder && path !== folder);
    return inside.map((path) => path.slice(join(folder, '/').length));
  }

  #openFile(process: Process, path: string, how: 'read' | 'write' | 'create'): OpenFile {
    const isNew = how === 'create';
    const found = this.#names.get(path);
    if (found === undefined && !(isNew && this.#folders.has(dirname(path)))) {
      throw systemError('ENOENT', 'no such file', path);
    }
    const file = found ?? new SimulatedFile();
    if (found === undefined) this.#names.change([[path, file]]);
    else if (isNew) {
      this.freeBytes += file.size;
      file.clear();
    }
    return {
      size: () => process.call('size', path, () => file.size),
      read: (at, count) => process.call('read', path, () => file.read(at, count)),
      write: (at, bytes) =>
        process.call('write', path, () => {
          if (how === 'read') throw systemError('EBADF', 'bad file descriptor', path);
          this.#take(path, Math.max(0, at + bytes.length - file.size));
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
          this.freeBytes += Math.max(0, file.size - bytes);
          file.truncate(bytes);
        }),
      close: () => process.call('close', path, () => undefined),
    };
  }

  #take(path: string, bytes: number): void {
    if (bytes > this.freeBytes) throw systemError('ENOSPC', 'no space left on device', path);
    this.freeBytes -= bytes;
  }

  async #lockFolder(process: Process, folder: string): Promise<FolderLock> {
    const name = join(folder, 'lock');
    await process.call('lockFolder', folder, () => this.#own(name));
    return {
      check: async () => undefined,
      close: () => process.call('unlockFolder', folder, () => void this.#open.delete(name)),
    };
  }

  /** Only one process at a time can have the file or database with that name open. */
  #own(name: string): void {
    if (this.#open.has(name)) {
      throw new CoxswainError('ERR_STORE_LOCKED', `${name} is open`, { retryable: true });
    }
    this.#open.add(name);
  }

  async #openDatabase(process: Process, folder: string): Promise<Database> {
    const dropped = await process.call('openDatabase', folder, () => {
      this.#own(folder);
      this.#makeFolder(folder);
      if (!this.#databases.has(folder)) this.#databases.set(folder, new SimulatedPairs());
      return this.#databases.get(folder)?.open();
    });
    const pairs = this.#databases.get(folder) as SimulatedPairs;
    return {
      dropped,
      write: (batch) =>
        process.call('put', folder, () => {
          this.#take(folder, sizeOf(batch));
          pairs.write(batch, !this.#confirmsEarly);
        }),
      get: (key) => process.call('get', folder, () => pairs.get(key)),
      read: (from, until) => readAll(process, folder, pairs.read(from, until)),
      last: (from, until) => process.call('get', folder, () => pairs.read(from, until).at(-1)),
      clear: (from, until) =>
        process.call('clear', folder, () => {
          this.freeBytes += sizeOf(pairs.read(from, until));
          pairs.clear(from, until);
        }),
      close: () => process.call('closeDatabase', folder, () => void this.#open.delete(folder)),
    };
  }
}

async function* readAll(
  process: Process,
  folder: string,
  pairs: readonly Pair[],
): AsyncGenerator<Pair> {
  await process.call('get', folder, () => undefined);
  yield* pairs;
}

function sizeOf(pairs: readonly Pair[]): number {
  return pairs.reduce((sum, [key, value]) => sum + key.length + value.length, 0);
}

function boundTo(clock: Pick<Clock, 'now' | 'after'>): Pick<Clock, 'now' | 'after'> {
  return {
    now: () => clock.now(),
    after: (delayMs, callback) => clock.after(delayMs, callback),
  };
}

/** An error like those from node:fs. */
export function systemError(code: string, message: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${message}, '${path}'`), { code });
}
