// A simulated disk that outlives the processes that use it. A power cut keeps what was synced, and
// can lose of the rest whatever a real disk can lose.
import { dirname, normalize } from 'node:path';
import type { Clock } from '../../contracts/index.ts';
import type { Database, Pair, System } from '../../level/index.ts';
import { Random } from '../simulator/index.ts';
import { type DiskHook, Process } from './process.ts';
import { SimulatedFile } from './simulated-file.ts';
import { SimulatedPairs } from './simulated-pairs.ts';
import { SimulatedVolume } from './simulated-volume.ts';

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
  readonly #volume: SimulatedVolume;
  readonly #databases = new Map<string, SimulatedPairs>();
  #process: Process;
  #system: System;

  constructor(options: SimulatedDiskOptions) {
    this.#clock = options.clock;
    this.#hook = options.hook;
    this.#confirmsEarly = options.confirmsEarly ?? false;
    this.#volume = new SimulatedVolume(this, this.#confirmsEarly);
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
    this.#volume.locks.clear();
    this.#process = new Process(this.#hook);
    this.#system = this.#systemOf(this.#process);
  }

  /** Like `kill`, but data that was not synced can be lost, sector by sector and name by name. */
  cutPower(): void {
    this.kill();
    this.#volume.names.cutPower(this.#random);
    for (const pairs of this.#databases.values()) pairs.cutPower(this.#random);
  }

  /** The paths of all files, and the directories of all databases. */
  get paths(): readonly string[] {
    return [...this.#volume.names.paths, ...this.#databases.keys()];
  }

  /** A copy of the contents; undefined when there are none. */
  get(path: string): Content | undefined {
    const file = this.#volume.names.get(path);
    return file === undefined ? this.#databases.get(path)?.read() : file.read(0, file.size);
  }

  /**
   * Damages the disk: replaces the contents durably, or removes them. `dropped` is what LevelDB
   * reports about that, the next two times that it opens the database.
   */
  put(path: string, content: Content | undefined, dropped?: string): void {
    if (this.#databases.delete(path)) this.#volume.folders.delete(path);
    this.#volume.names.change([[path, undefined]]);
    if (content instanceof Uint8Array) {
      this.#volume.names.change([[path, new SimulatedFile(content)]]);
    } else if (content !== undefined) {
      this.#volume.makeFolder(path);
      this.#databases.set(path, new SimulatedPairs(content, dropped));
    }
    this.#volume.names.syncFolder(dirname(path));
  }

  #systemOf(process: Process): System {
    const { after, now } = boundTo(this.#clock);
    return {
      clock: {
        now,
        after: (delayMs, callback) => after(delayMs, () => process.isOver || callback()),
      },
      files: this.#volume.filesOf(process),
      lockFolder: (folder) => this.#volume.lockFolder(process, normalize(folder)),
      openDatabase: (folder) => this.#openDatabase(process, normalize(folder)),
    };
  }

  async #openDatabase(process: Process, folder: string): Promise<Database> {
    const dropped = await process.call('openDatabase', folder, () => {
      this.#volume.own(folder);
      this.#volume.makeFolder(folder);
      if (!this.#databases.has(folder)) this.#databases.set(folder, new SimulatedPairs());
      return this.#databases.get(folder)?.open();
    });
    const pairs = this.#databases.get(folder) as SimulatedPairs;
    return {
      dropped,
      write: (batch) =>
        process.call('put', folder, () => {
          this.#volume.take(folder, sizeOf(batch));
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
      close: () =>
        process.call('closeDatabase', folder, () => void this.#volume.locks.delete(folder)),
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
