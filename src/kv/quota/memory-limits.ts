// Finds out how much memory this process may use.
import { containerMemory, limitOf } from '../../host/index.ts';
import { type Rule, wholeNumber } from '../../lib/check-arguments.ts';
import type { Footprint } from '../state/footprint.ts';

const MIB = 1024 * 1024;
/** V8's `heap_size_limit` includes the young generation. This is twice its usual 96 MiB. */
const MAX_YOUNG_BYTES = 192 * MIB;
const OLD_SPACE_FLAG = /--max[-_]old[-_]space[-_]size=(\d+)/g;

/**
 * The lower bound catches a number that was meant as MiB or KiB.
 *
 * @internal
 */
export const MEMORY_BYTES: Rule = wholeNumber(16 * MIB);

/**
 * The limits of the old generation of the heap, and of the container or the machine.
 *
 * @internal
 */
export function readMemoryLimits(totalBytes: number = containerMemory()): Footprint {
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
