// What this process keeps in memory: the states of all its KvMachines, which share one quota, and
// everything else.
//
// Everything else is measured just after a full garbage collection, because at any other time the
// figures include garbage. Only such a collection frees an object in a FinalizationRegistry.
import type { Footprint } from '../state/footprint.ts';
import { ThreadSums } from './thread-sums.ts';

export const NO_MEMORY: Footprint = { heapBytes: 0, totalBytes: 0 };
/** The code and the stacks of the runtime, which V8 does not count. */
const RUNTIME_BYTES = 48 * 1024 * 1024;

/** What one machine has added to the sum. */
export interface MemoryAccount {
  footprint: Footprint;
}

class ProcessMemory {
  /** The sum of all accounts in this thread. */
  states: Footprint = NO_MEMORY;
  /** The states in the other threads, at the last update. */
  otherThreadsBytes = 0;
  /** The lower of the last two measurements, so that a short peak does not count. */
  others: Footprint = NO_MEMORY;
  #measured: Footprint = NO_MEMORY;
  #isWatching = false;
  readonly #threads = new ThreadSums();
  readonly #abandoned = new FinalizationRegistry<MemoryAccount>((account) => {
    this.update(account, NO_MEMORY);
  });
  readonly #collections = new FinalizationRegistry<undefined>(() => this.#measure());

  /** Opens an account, which is emptied at the latest when its owner is collected. */
  open(owner: object): MemoryAccount {
    const account = { footprint: NO_MEMORY };
    this.#abandoned.register(owner, account);
    return account;
  }

  update(account: MemoryAccount, footprint: Footprint): void {
    const { heapBytes, totalBytes } = account.footprint;
    account.footprint = footprint;
    this.states = {
      heapBytes: this.states.heapBytes - heapBytes + footprint.heapBytes,
      totalBytes: this.states.totalBytes - totalBytes + footprint.totalBytes,
    };
    this.otherThreadsBytes = this.#threads.exchange(this.states.totalBytes);
  }

  /** From now on, measures `others` after each full collection. */
  watch(): void {
    if (this.#isWatching) return;
    this.#isWatching = true;
    this.#collections.register({}, undefined);
  }

  #measure(): void {
    const heap = process.getBuiltinModule('node:v8').getHeapStatistics();
    // The resident size would include memory that was freed, and that the state can use again.
    const usedBytes = RUNTIME_BYTES + heap.total_physical_size + (heap.external_memory ?? 0);
    const before = this.#measured;
    this.#measured = {
      heapBytes: heap.used_heap_size - this.states.heapBytes,
      totalBytes: usedBytes - this.states.totalBytes,
    };
    this.others = {
      heapBytes: Math.min(before.heapBytes, this.#measured.heapBytes),
      totalBytes: Math.min(before.totalBytes, this.#measured.totalBytes),
    };
    this.#collections.register({}, undefined);
  }
}

export const processMemory: ProcessMemory = new ProcessMemory();
