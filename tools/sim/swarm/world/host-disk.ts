// The disk of one host, with all the calls that a data directory needs, and with its faults.
import { dirname, join } from 'node:path';
import type { DiskSystem, FileTree, TreeSystem } from '../../../../src/disk/index.ts';
import { type DiskCall, Process } from '../../../../src/testkit/disk/process.ts';
import { SimulatedFile } from '../../../../src/testkit/disk/simulated-file.ts';
import { SimulatedVolume, systemError } from '../../../../src/testkit/disk/simulated-volume.ts';
import type { Random } from '../../../../src/testkit/simulator/plan/random.ts';

export const DATA = '/data';
export const AMPLE_BYTES = 1e15;

/** Copies of files, by path. */
export type Image = Map<string, Buffer>;

export class HostDisk {
  freeBytes = AMPLE_BYTES;
  /** Each sync waits for what these functions return. */
  readonly delays = new Set<() => Promise<void>>();
  /** Reads of these files fail with EIO. */
  readonly #unreadable = new WeakSet<SimulatedFile>();
  afterRename: (() => void) | undefined;
  readonly #volume = new SimulatedVolume(this, false);
  #process: Process | undefined;

  constructor(image: Image = new Map()) {
    for (const [path, bytes] of image) {
      this.#create(path, new SimulatedFile(bytes));
      this.#volume.names.syncFolder(dirname(path));
    }
  }

  /** Returns the disk as a new process sees it. */
  mount(clock: DiskSystem['clock']): TreeSystem {
    const process = new Process((call, when) => this.#intercept(call, when));
    this.#process = process;
    return {
      clock,
      files: this.#volume.filesOf(process),
      tree: this.#treeOf(process),
      lockFolder: (folder) => this.#volume.lockFolder(process, folder),
    };
  }

  /** The process gets no more answers. */
  unmount(): void {
    if (this.#process !== undefined) this.#process.isOver = true;
    this.#volume.locks.clear();
  }

  cutPower(random: Random): void {
    const volume = this.#volume;
    volume.names.cutPower(random);
    // The files of a directory that was moved or removed may be back.
    for (const path of volume.names.paths) volume.makeFolder(dirname(path));
  }

  /** The sorted paths of the files at or below `root`. */
  filesIn(root: string): string[] {
    return [...this.#volume.names.paths].filter((path) => isWithin(path, root)).sort();
  }

  read(path: string): Buffer {
    const file = this.#fileAt(path);
    return Buffer.from(file.read(0, file.size).buffer);
  }

  /** A copy lacks the files that cannot be read. */
  image(): Image {
    const paths = this.filesIn(DATA).filter((path) => !this.#unreadable.has(this.#fileAt(path)));
    return new Map(paths.map((path) => [path, this.read(path)]));
  }

  /** Damages a file in place, so a process that has the file open sees the damage. */
  overwrite(path: string, at: number, bytes: Uint8Array): void {
    this.#fileAt(path).write(at, bytes);
    this.#fileAt(path).sync();
  }

  /** A file that later takes the same name can be read again. */
  makeUnreadable(path: string): void {
    this.#unreadable.add(this.#fileAt(path));
  }

  delete(path: string): void {
    this.#remove(path);
    this.#volume.names.syncFolder(dirname(path));
  }

  #intercept({ name, path }: DiskCall, when: 'begin' | 'end'): Promise<void> | undefined {
    if (when === 'end') return name === 'rename' ? void this.afterRename?.() : undefined;
    const file = name === 'read' ? this.#volume.names.get(path) : undefined;
    if (file && this.#unreadable.has(file)) throw systemError('EIO', 'i/o error', path);
    if (this.delays.size === 0 || (name !== 'sync' && name !== 'syncFolder')) return undefined;
    return Promise.all([...this.delays].map((delay) => delay())).then(() => undefined);
  }

  #treeOf(process: Process): FileTree {
    const volume = this.#volume;
    return {
      exists: (path) => this.#exists(path),
      entries: (folder) =>
        volume
          .list(folder)
          .map((name) => ({ name, isDirectory: () => volume.folders.has(join(folder, name)) })),
      readText: (path) => process.call('read', path, () => this.read(path).toString()),
      makeFolders: (path) => process.call('makeFolder', path, () => volume.makeFolder(path)),
      move: (from, to) => process.call('rename', from, () => this.#move(from, to)),
      remove: (path) => process.call('remove', path, () => this.#remove(path)),
    };
  }

  #move(from: string, to: string): void {
    const { folders, names } = this.#volume;
    if (!this.#exists(from)) throw systemError('ENOENT', 'no such file', from);
    if (folders.has(to) && this.filesIn(to).length > 0) {
      throw systemError('ENOTEMPTY', 'directory not empty', to);
    }
    for (const folder of this.#foldersIn(from)) {
      // Unsynced changes are kept by path, so they could not follow their directory.
      names.syncFolder(folder);
      folders.delete(folder);
      folders.add(folder.replace(from, to));
    }
    const paths = this.filesIn(from);
    // With `from` and `to` in the change, a sync of either parent makes the whole move durable.
    names.change([
      ...[from, to, ...paths].map((path) => [path, undefined] as const),
      ...paths.map((path) => [path.replace(from, to), names.get(path)] as const),
    ]);
  }

  #remove(root: string): void {
    const { folders, names } = this.#volume;
    const paths = this.filesIn(root);
    for (const folder of this.#foldersIn(root)) {
      names.syncFolder(folder);
      folders.delete(folder);
    }
    for (const path of paths) this.freeBytes += this.#fileAt(path).size;
    names.change([root, ...paths].map((path) => [path, undefined]));
  }

  #create(path: string, file: SimulatedFile): void {
    this.#volume.take(path, file.size);
    this.#volume.makeFolder(dirname(path));
    this.#volume.names.change([[path, file]]);
  }

  #exists(path: string): boolean {
    return this.#volume.folders.has(path) || this.#volume.names.get(path) !== undefined;
  }

  #foldersIn(root: string): string[] {
    return [...this.#volume.folders].filter((path) => isWithin(path, root));
  }

  #fileAt(path: string): SimulatedFile {
    const file = this.#volume.names.get(path);
    if (file === undefined) throw systemError('ENOENT', 'no such file', path);
    return file;
  }
}

function isWithin(path: string, root: string): boolean {
  return path === root || path.startsWith(`${root}/`);
}
