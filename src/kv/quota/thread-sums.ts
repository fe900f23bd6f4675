// Tells the threads of a process how much memory the states of the others take. Each thread has its
// own modules, so the sums are in shared memory, which a worker thread inherits from its parent.
//
// A thread that is terminated cannot withdraw its sum. So the first thread assigns a slot to each
// worker that it starts, and frees the slot when that worker exits.

/** Other copies of this library may find the table, so another layout needs another name. */
const TABLE_NAME = 'coxswain.thread-sums.1';
const SLOTS = 256;
/** The table begins with the number of slots that were ever used. Each has a thread and its KiB. */
const [USED, FIRST_SLOT, SLOT_LENGTH] = [0, 1, 2];
const FREE = -1;

export class ThreadSums {
  readonly #table: Int32Array = new Int32Array(1);
  readonly #threadId: number = 0;

  constructor() {
    try {
      const threads = process.getBuiltinModule('node:worker_threads');
      const inherited = threads.getEnvironmentData(TABLE_NAME);
      this.#threadId = threads.threadId;
      if (inherited !== undefined) {
        this.#table = inherited as Int32Array;
        return;
      }
      this.#table = new Int32Array(new SharedArrayBuffer(4 * (FIRST_SLOT + SLOTS * SLOT_LENGTH)));
      this.#assign(this.#threadId);
      process.on('worker', (worker) => worker.once('exit', this.#assign(worker.threadId)));
      threads.setEnvironmentData(TABLE_NAME, this.#table);
    } catch {
      // A runtime without threads or shared memory has only this thread's sum.
    }
  }

  /** Publishes the sum of this thread, and returns that of all others, in bytes. */
  exchange(ownBytes: number): number {
    const table = this.#table;
    const end = FIRST_SLOT + Atomics.load(table, USED) * SLOT_LENGTH;
    let kib = 0;
    for (let at = FIRST_SLOT; at < end; at += SLOT_LENGTH) {
      if (Atomics.load(table, at) !== this.#threadId) kib += Atomics.load(table, at + 1);
      else Atomics.store(table, at + 1, Math.ceil(ownBytes / 1024));
    }
    return kib * 1024;
  }

  /** Returns a function that frees the slot. A thread without a slot counts only for itself. */
  #assign(threadId: number): () => void {
    const table = this.#table;
    const used = Atomics.load(table, USED);
    let slot = 0;
    while (slot < used && Atomics.load(table, FIRST_SLOT + slot * SLOT_LENGTH) !== FREE) slot++;
    if (slot === SLOTS) return () => undefined;
    const at = FIRST_SLOT + slot * SLOT_LENGTH;
    Atomics.store(table, at, threadId);
    Atomics.store(table, USED, Math.max(used, slot + 1));
    return () => {
      Atomics.store(table, at, FREE);
      Atomics.store(table, at + 1, 0);
    };
  }
}
