// Stops an import or an export before it fills the heap, which would end the whole process.
//
// A parsed file takes from twice to several hundred times its length, so no limit on the length is
// both safe and useful. The loops that build it look at the heap instead. The heap also holds
// garbage, which only a collection tells from data, so one is forced before anything is refused.
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { readMemoryLimits } from '../kv/internal.ts';
import { invalidArgument } from '../lib/error-helpers.ts';

/** Shares of the heap's limit. The gap between them keeps collections rare. */
const COLLECT_ABOVE = 0.85;
const REFUSE_ABOVE = 0.78;
const STEPS_PER_LOOK = 4096;
const STEPS_PER_YIELD = 64;
/** A smaller allocation is not the one that fills the heap. */
const MIN_RESERVED_BYTES = 1024 * 1024;

export class HeapGuard {
  readonly #subject: string;
  readonly #advice: string;
  #limitBytes: number | undefined;
  #steps = 0;

  constructor(subject: string, advice: string) {
    this.#subject = subject;
    this.#advice = advice;
  }

  /**
   * Call it for each small thing that is kept. Now and then it returns true: work that runs in
   * slices then yields. Throws ERR_INVALID_OPTION.
   */
  step(): boolean {
    if (++this.#steps % STEPS_PER_LOOK === 0) this.reserve(MIN_RESERVED_BYTES);
    return this.#steps % STEPS_PER_YIELD === 0;
  }

  /** Call it before work that takes this much and cannot be stopped. Throws ERR_INVALID_OPTION. */
  reserve(bytes: number): void {
    if (bytes < MIN_RESERVED_BYTES) return;
    this.#limitBytes ??= readMemoryLimits().heapBytes;
    if (oldGenerationUsed() + bytes <= this.#limitBytes * COLLECT_ABOVE) return;
    collectGarbage();
    if (oldGenerationUsed() + bytes <= this.#limitBytes * REFUSE_ABOVE) return;
    const heap = `this process's heap of ${Math.round(this.#limitBytes / 2 ** 20)} MiB`;
    const advice = `${this.#advice}, or raise --max-old-space-size`;
    throw invalidArgument(`${this.#subject} does not fit into ${heap}: ${advice}`);
  }
}

/** Counts without building a list. */
export function countOf(character: string, text: string): number {
  let count = 0;
  for (let at = text.indexOf(character); at !== -1; at = text.indexOf(character, at + 1)) count++;
  return count;
}

function oldGenerationUsed(): number {
  if ('bun' in process.versions) return process.memoryUsage().heapUsed;
  const spaces = getHeapSpaceStatistics().filter((each) => each.space_name !== 'new_space');
  return spaces.reduce((sum, each) => sum + each.space_used_size, 0);
}

function collectGarbage(): void {
  if (globalThis.gc !== undefined) return void globalThis.gc();
  // The flag applies only to contexts that are created while it is set.
  setFlagsFromString('--expose-gc');
  const gc: (() => void) | undefined = runInNewContext('globalThis.gc');
  setFlagsFromString('--no-expose-gc');
  gc?.();
}
