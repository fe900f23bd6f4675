// A FIFO queue of waiting callers, each of which can leave at any time. (A Set would do, but V8
// walks past everything that was removed from its front: with 100,000 waiters, each step takes 17
// µs.)
import { whenAborted } from '../../host/index.ts';
import { Deque } from '../../lib/deque.ts';
import { abortedBefore } from './waiting.ts';

interface QueuedCaller {
  readonly enter: () => void;
  hasLeft: boolean;
}

export class CallerQueue {
  #waiters = new Deque<QueuedCaller>();
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /**
   * Resolves when the caller is admitted. If the signal aborts first, the caller leaves the queue,
   * `left` is called, and this rejects with ERR_ABORTED. The signal must not be aborted yet.
   */
  wait(call: string, signal: AbortSignal, left?: () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const leave = this.join(() => {
        stopListening();
        resolve();
      });
      const stopListening = whenAborted(signal, () => {
        leave();
        left?.();
        reject(abortedBefore(call, signal.reason));
      });
    });
  }

  /** Returns a function with which the caller leaves the queue. Call it at most once. */
  join(enter: () => void): () => void {
    const waiter: QueuedCaller = { enter, hasLeft: false };
    this.#waiters.push(waiter);
    this.#length += 1;
    return () => {
      waiter.hasLeft = true;
      this.#length -= 1;
      if (this.#waiters.length > 2 * this.#length + 16) this.#tidy();
    };
  }

  /** Removes the first caller, and lets it enter. */
  admit(): void {
    let waiter = this.#waiters.shift();
    while (waiter?.hasLeft === true) waiter = this.#waiters.shift();
    if (waiter === undefined) return;
    this.#length -= 1;
    waiter.enter();
  }

  #tidy(): void {
    const waiters = this.#waiters.clear().filter(({ hasLeft }) => !hasLeft);
    this.#waiters = new Deque();
    for (const waiter of waiters) this.#waiters.push(waiter);
  }
}
