// Files in memory. A power cut takes of what was not synced whatever the test likes, and a hook
// lets calls fail. There are no folders: every name is a whole path.
import { dirname } from 'node:path';
import type { Files, OpenFile } from '../../../src/disk/system.ts';

const SECTOR_BYTES = 512;

/** Of so many things that were not synced, in their order: does this one outlive the power? */
export type Survival = (nth: number, count: number) => boolean;

interface Content {
  seen: Uint8Array;
  stored: Uint8Array;
  /** Sectors that were written since the last sync. */
  unsynced: Sector[];
  /** Those of a sync that failed: the system takes them for written. */
  forgotten: Sector[];
}

interface Sector {
  readonly at: number;
  readonly bytes: Uint8Array;
}

type Names = Map<string, Content>;

export class FragileFiles implements Files {
  /** Told of each call before it has any effect. What it throws the call fails with. */
  hook: (call: string, path: string) => void = () => undefined;
  openFiles = 0;
  #names: Names = new Map();
  #stored: Names = new Map();
  /** Of names, in order. Each is all there or not at all. */
  #unsynced: { readonly folder: string; readonly change: (names: Names) => void }[] = [];

  get paths(): readonly string[] {
    return [...this.#names.keys()];
  }

  /** A copy. */
  get(path: string): Uint8Array {
    return Uint8Array.from(this.#names.get(path)?.seen ?? []);
  }

  /** Durably, in place of what is there. */
  put(path: string, bytes: Uint8Array): void {
    const content = contentOf(bytes);
    for (const names of [this.#names, this.#stored]) names.set(path, content);
  }

  cutPower(survives: Survival): void {
    const changes = this.#unsynced.filter((_, nth, { length }) => survives(nth, length));
    for (const { change } of changes) change(this.#stored);
    this.#unsynced = [];
    for (const content of this.#stored.values()) {
      const sectors = [...content.forgotten, ...content.unsynced];
      for (const { at, bytes } of sectors.filter((_, nth) => survives(nth, sectors.length))) {
        content.stored = written(content.stored, at, bytes);
      }
      Object.assign(content, contentOf(content.stored));
    }
    this.#names = new Map(this.#stored);
  }

  async makeFolder(path: string): Promise<void> {
    this.hook('makeFolder', path);
  }

  async list(folder: string): Promise<readonly string[]> {
    this.hook('list', folder);
    const inside = this.paths.filter((path) => dirname(path) === folder);
    return inside.map((path) => path.slice(folder.length + 1));
  }

  async open(path: string, how: 'read' | 'write' | 'create'): Promise<OpenFile> {
    this.hook('open', path);
    let content = this.#names.get(path);
    if (how === 'create') {
      const made = contentOf(new Uint8Array(0));
      this.#change(path, (names) => names.set(path, made));
      content = made;
    }
    if (content === undefined) throw systemError('ENOENT', path);
    return this.#openFile(path, content);
  }

  async rename(from: string, to: string): Promise<void> {
    this.hook('rename', from);
    const content = this.#names.get(from);
    if (content === undefined) throw systemError('ENOENT', from);
    this.#change(from, (names) => {
      names.delete(from);
      names.set(to, content);
    });
  }

  async remove(path: string): Promise<void> {
    this.hook('remove', path);
    this.#change(path, (names) => names.delete(path));
  }

  async syncFolder(path: string): Promise<void> {
    this.hook('syncFolder', path);
    for (const { change, folder } of this.#unsynced) if (folder === path) change(this.#stored);
    this.#unsynced = this.#unsynced.filter(({ folder }) => folder !== path);
  }

  async freeBytes(path: string): Promise<number> {
    this.hook('freeBytes', path);
    return Number.MAX_SAFE_INTEGER;
  }

  #change(path: string, change: (names: Names) => void): void {
    change(this.#names);
    this.#unsynced.push({ folder: dirname(path), change });
  }

  #openFile(path: string, content: Content): OpenFile {
    let isOpen = true;
    this.openFiles++;
    const call = (name: string): void => {
      if (!isOpen) throw systemError('EBADF', path);
      this.hook(name, path);
    };
    return {
      size: async () => {
        call('size');
        return content.seen.length;
      },
      read: async (at, count) => {
        call('read');
        return content.seen.slice(at, at + count);
      },
      write: async (at, bytes) => {
        call('write');
        content.seen = written(content.seen, at, bytes);
        for (let from = 0; from < bytes.length;) {
          const until = from + SECTOR_BYTES - ((at + from) % SECTOR_BYTES);
          content.unsynced.push({ at: at + from, bytes: bytes.slice(from, until) });
          from = until;
        }
      },
      sync: async () => {
        const { forgotten, unsynced } = content;
        Object.assign(content, { forgotten: [...forgotten, ...unsynced], unsynced: [] });
        call('sync');
        for (const { at, bytes } of unsynced) content.stored = written(content.stored, at, bytes);
        content.forgotten = forgotten;
      },
      close: async () => {
        if (!isOpen) return;
        isOpen = false;
        this.openFiles--;
        this.hook('close', path);
      },
    };
  }
}

function contentOf(bytes: Uint8Array): Content {
  return { seen: bytes, stored: bytes, unsynced: [], forgotten: [] };
}

export function systemError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: '${path}'`), { code });
}

/** A new block with `bytes` at that place, longer than the old one if need be. */
function written(old: Uint8Array, at: number, bytes: Uint8Array): Uint8Array {
  const block = new Uint8Array(Math.max(old.length, at + bytes.length));
  block.set(old);
  block.set(bytes, at);
  return block;
}
