// The side files of a member in its folder on disk.
import { existsSync } from 'node:fs';
import { cp, mkdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { readJsonFile, replaceFile } from '../../disk/index.ts';
import type { SideFiles } from '../side-files.ts';

/** The vote comes first: the entries that it calls committed must be in the copy. */
const STORE = ['vote', 'snapshots', 'segments'];
const OWNER_ONLY = { recursive: true, mode: 0o700 } as const;

export class FolderFiles implements SideFiles {
  readonly #folder: string;
  readonly #warn: (problem: string) => void;

  /** `warn` hears of each damaged file, which then counts as missing. */
  constructor(folder: string, warn: (problem: string) => void) {
    this.#folder = folder;
    this.#warn = warn;
  }

  get hasStore(): boolean {
    return this.has('vote');
  }

  pathOf(name: string): string {
    return join(this.#folder, name);
  }

  has(name: string): boolean {
    return existsSync(this.pathOf(name));
  }

  readJson<T>(
    name: string,
    format: number,
    isValid: (value: Partial<T>) => boolean,
  ): Promise<T | undefined> {
    return readJsonFile(this.pathOf(name), format, isValid, this.#warn);
  }

  async write(name: string, content: string | Iterable<Uint8Array>): Promise<void> {
    const path = this.pathOf(name);
    if (name.includes('/')) await mkdir(dirname(path), OWNER_ONLY);
    await replaceFile(path, content);
  }

  async copyStore(name: string): Promise<void> {
    const path = this.pathOf(name);
    const partial = `${path}.partial`;
    await rm(partial, { recursive: true, force: true });
    await mkdir(partial, OWNER_ONLY);
    const filter = (from: string) => !from.endsWith('spare');
    for (const each of STORE) {
      await cp(this.pathOf(each), join(partial, each), { recursive: true, filter });
    }
    await rm(path, { recursive: true, force: true });
    await rename(partial, path);
  }
}
