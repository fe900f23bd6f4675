// Finds out how much memory this process may use.
import type { Footprint } from '../state/footprint.ts';

const MIB = 1024 * 1024;
/** V8's `heap_size_limit` includes the young generation: 48 MiB on Node.js 20, 192 MiB on 24. */
const MAX_YOUNG_BYTES = 192 * MIB;
const OLD_SPACE_FLAG = /--max[-_]old[-_]space[-_]size=(\d+)/g;

/** The limits of the old generation of the heap, and of the container or the machine. */
export function readMemoryLimits(): Footprint {
  const totalBytes = Math.min(
    // Without a limit it returns 0, undefined or 2 ** 64, depending on the release of Node.js.
    limitOf(() => process.constrainedMemory()),
    limitOf(() => process.getBuiltinModule('node:os').totalmem()),
  );
  // Bun's heap has no limit of its own.
  const heapBytes = 'bun' in process.versions ? totalBytes : limitOf(oldGenerationBytes);
  return { heapBytes, totalBytes };
}

function oldGenerationBytes(): number {
  const { heap_size_limit: bytes } = process.getBuiltinModule('node:v8').getHeapStatistics();
  const given = limitOf(flaggedBytes);
  if (given <= bytes) return given;
  const { resourceLimits } = process.getBuiltinModule('node:worker_threads');
  const workerBytes = limitOf(() => (resourceLimits?.maxOldGenerationSizeMb ?? 0) * MIB);
  return Math.min(workerBytes, Math.max(bytes - MAX_YOUNG_BYTES, bytes / 2));
}

/** The last flag counts, and the command line comes after NODE_OPTIONS. */
function flaggedBytes(): number {
  const flags = [process.env['NODE_OPTIONS'] ?? '', ...process.execArgv].join(' ');
  return Number([...flags.matchAll(OLD_SPACE_FLAG)].at(-1)?.[1] ?? 0) * MIB;
}

/** Infinity if there is no limit, or the runtime does not permit the question. */
function limitOf(read: () => number | undefined): number {
  try {
    return read() || Number.POSITIVE_INFINITY;
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
