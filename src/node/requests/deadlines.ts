// Deadlines of calls, without a timer or a heap. Calls with the same timeout expire in the order in
// which they came, so each timeout has a queue, and only the first item of each is looked at.
import { Deque } from '../../lib/deque.ts';

export interface Expiring {
  readonly settled: boolean;
  /** When the item expires; `Deadlines.add` sets it. */
  dueMs: number;
  /** Called once for each `add`, if the item is not settled in time. */
  expire(): void;
}

/** Timeouts are rounded up to a multiple of this, which limits the number of queues. */
const GRAIN_MS = 10;
/** Empty queues are kept up to this number: most calls have one of a few timeouts. */
const KEPT_QUEUES = 16;
/** Shorter queues are not worth a sweep: a count. */
const MIN_SWEEP = 4096;

export class Deadlines {
  readonly #queues = new Map<number, Deque<Expiring>>();
  /** At this length settled items are removed: one that waits long would keep all behind it. */
  #sweepAt = MIN_SWEEP;
  /** No item is due before then. */
  #nextMs = Number.POSITIVE_INFINITY;

  /** `item` expires `timeoutMs` after `nowMs`, or a little later. */
  add(item: Expiring, nowMs: number, timeoutMs: number): void {
    const rounded = Math.ceil(timeoutMs / GRAIN_MS) * GRAIN_MS;
    let queue = this.#queues.get(rounded);
    if (queue === undefined) {
      queue = new Deque();
      this.#queues.set(rounded, queue);
    }
    item.dueMs = nowMs + rounded;
    this.#nextMs = Math.min(this.#nextMs, item.dueMs);
    queue.push(item);
    if (queue.length >= this.#sweepAt) this.#sweep();
  }

  /** Expires the items that are due. */
  expire(nowMs: number): void {
    // All queues are empty.
    if (this.#nextMs === Number.POSITIVE_INFINITY) return;
    this.#nextMs = Number.POSITIVE_INFINITY;
    for (const [timeoutMs, queue] of this.#queues) {
      for (let item = queue.at(0); item !== undefined; item = queue.at(0)) {
        const { dueMs, settled } = item;
        if (!settled && dueMs > nowMs) {
          this.#nextMs = Math.min(this.#nextMs, dueMs);
          break;
        }
        queue.shift();
        if (!settled) item.expire();
      }
      if (this.#queues.size > KEPT_QUEUES && queue.length === 0) this.#queues.delete(timeoutMs);
    }
  }

  unsettled(): readonly Expiring[] {
    return [...this.#queues.values()].flatMap((queue) =>
      Array.from({ length: queue.length }, (_, at) => queue.at(at) as Expiring).filter(
        ({ settled }) => !settled,
      ),
    );
  }

  #sweep(): void {
    let longest = 0;
    for (const queue of this.#queues.values()) {
      for (const item of queue.clear()) if (!item.settled) queue.push(item);
      longest = Math.max(longest, queue.length);
    }
    this.#sweepAt = Math.max(MIN_SWEEP, 2 * longest);
  }

  /** When the next item may expire; Infinity for never. */
  next(): number {
    return this.#nextMs;
  }
}
