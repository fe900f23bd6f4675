// Measures what a process holds, and what a folder holds.
import { existsSync, fstatSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { getHeapCodeStatistics } from 'node:v8';
import type { Measures } from './journal.ts';

export const SAMPLE_PERIOD_MS = 10_000;

/** Create it before anything sets a timer. The process needs the flag `--expose-gc`. */
export class ProcessMeter {
  readonly #timers = new Set<WeakRef<object>>();

  /** Node.js lists only the timers that keep the process alive, so this tracks all of them. */
  constructor() {
    const tracker = {
      apply: (start: typeof setTimeout, self: unknown, args: unknown[]) => {
        const timer = Reflect.apply(start, self, args);
        this.#timers.add(new WeakRef(timer));
        return timer;
      },
    };
    globalThis.setTimeout = new Proxy(setTimeout, tracker);
    globalThis.setInterval = new Proxy(setInterval, tracker);
  }

  async measure(): Promise<Measures> {
    const collect = globalThis.gc as () => void;
    collect();
    for (const timer of this.#timers) if (timer.deref() === undefined) this.#timers.delete(timer);
    const timers = this.#timers.size;
    // The second collection frees the references above, and what finalizers have released.
    await setImmediate();
    collect();
    const { external, heapUsed, rss } = process.memoryUsage();
    const code = getHeapCodeStatistics();
    const codeBytes = code.code_and_metadata_size + code.bytecode_and_metadata_size;
    return {
      heapBytes: heapUsed - codeBytes,
      codeBytes,
      // This includes array buffers.
      externalBytes: external,
      rssBytes: rss,
      timers,
      handles: process.getActiveResourcesInfo().filter((kind) => kind !== 'Timeout').length,
      ...(existsSync('/dev/fd') && measureDescriptors()),
    };
  }
}

function measureDescriptors(): Measures {
  const descriptors = readdirSync('/dev/fd').map(Number);
  return { descriptors: descriptors.length, deletedFiles: descriptors.filter(isDeleted).length };
}

function isDeleted(descriptor: number): boolean {
  try {
    const stats = fstatSync(descriptor);
    return stats.isFile() && stats.nlink === 0;
  } catch (error) {
    // It was closed meanwhile, like the one that has listed them.
    if ((error as NodeJS.ErrnoException).code === 'EBADF') return false;
    throw error;
  }
}

/** Returns undefined if the folder is missing, or a subfolder is removed meanwhile. */
export function measureFolder(folder: string): Measures | undefined {
  try {
    const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
    const sizes = names.map(
      (name) => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0,
    );
    const archiveFiles = names.filter((name) => /\.(backup|log)$/.test(name)).length;
    const fileBytes = sizes.reduce((sum, size) => sum + size, 0);
    return {
      files: names.length - archiveFiles,
      fileBytes,
      ...(archiveFiles > 0 && { archiveFiles }),
    };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}
