// Makes V8 collect a small heap less often, in a process that runs nothing but a member.
//
// Keys are outside the heap, so it stays near 15 MB. V8 counts new buffers as its growth, and
// begins a full collection after every few megabytes of them. With long values, that takes a
// fifth of the processor time. The flag changes the whole process, so the library never sets it.
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { containerMemory } from '../host/index.ts';

const FLAG = '--heap-growing-percent';
/** The most that V8 would choose by itself. */
const PERCENT = 300;
/** The garbage that may gather because of the flag. */
const MAX_GARBAGE_BYTES = 96 * 1024 * 1024;
const MAX_GARBAGE_SHARE = 1 / 8;

/** 0 leaves the choice to V8. */
export function growthPercent(heapBytes: number, memoryBytes: number): number {
  const garbageBytes = Math.min(MAX_GARBAGE_BYTES, MAX_GARBAGE_SHARE * memoryBytes);
  return (heapBytes * PERCENT) / 100 <= garbageBytes ? PERCENT : 0;
}

export function tuneHeapGrowth(): void {
  if (process.execArgv.some((flag) => flag.replaceAll('_', '-').startsWith(FLAG))) return;
  const memoryBytes = containerMemory();
  let percent = 0;
  new PerformanceObserver((list) => {
    if (!list.getEntries().some(isFullCollection)) return;
    const next = growthPercent(getHeapStatistics().used_heap_size, memoryBytes);
    if (next !== percent) setFlagsFromString(`${FLAG}=${next}`);
    percent = next;
  }).observe({ entryTypes: ['gc'] });
}

function isFullCollection(entry: object): boolean {
  const { detail } = entry as { readonly detail?: { readonly kind?: number } };
  return detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}
