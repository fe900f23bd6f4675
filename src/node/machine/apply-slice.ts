// Limits how long entries are applied in one go. A limit on their number is not enough: a process
// that is short of processor time may need seconds for a few hundred, and sends no heartbeat
// meanwhile.
import type { Clock } from '../../contracts/index.ts';
import { TurnBudget } from '../../host/index.ts';
import { BatchLimit } from './batch-limit.ts';

/** A batch cannot be interrupted, so its size aims at this time. */
const BATCH_MS = 20;
/** Reading the clock costs as much as a short entry, so it is read after 1, 2, 4, … entries. */
const MAX_UNTIMED_ENTRIES = 64;

export class ApplySlice {
  /** `clock.now()` when entries last had to wait because the slice was used up. */
  overrunMs: number = Number.NEGATIVE_INFINITY;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #budget: TurnBudget;
  readonly #batchLimit = new BatchLimit(BATCH_MS);
  /** How long batches have blocked the event loop since the last turn that is known of. */
  #batchesMs = 0;
  #beganMs = 0;
  #endMs = 0;
  #entries = 0;
  #checkAt = 1;

  constructor(clock: Pick<Clock, 'now' | 'soon'>) {
    this.#budget = new TurnBudget(clock);
    this.#clock = clock;
  }

  begin(): void {
    this.#beganMs = this.#clock.now();
    this.#endMs = this.#beganMs + this.#budget.sliceMs;
    this.#entries = 0;
    this.#checkAt = 1;
  }

  end(): void {
    this.#budget.spend(this.#clock.now() - this.#beganMs);
  }

  /** Runs `apply` with the most entries that a batch may have, and learns from its duration. */
  batch<T extends { readonly count: number }>(apply: (limit: number) => T): T {
    const startMs = this.#clock.now();
    const batch = apply(this.#batchLimit.limit);
    const tookMs = this.#clock.now() - startMs;
    this.#batchLimit.measured(batch.count, tookMs);
    this.#batchesMs += tookMs;
    this.#checkAt = this.#entries + 1;
    return batch;
  }

  /**
   * Is called after a promise of the state machine. An `async` method that never waits for I/O
   * gives nobody else a turn, so true is returned whenever its batches have used up a slice.
   */
  owesTurn(): boolean {
    if (this.#batchesMs < BATCH_MS) return false;
    this.#batchesMs = 0;
    return true;
  }

  /** Is called between two entries. True if the second one has to wait. */
  isOver(): boolean {
    if (++this.#entries < this.#checkAt) return false;
    this.#checkAt += Math.min(this.#entries, MAX_UNTIMED_ENTRIES);
    const nowMs = this.#clock.now();
    if (nowMs < this.#endMs) return false;
    this.overrunMs = nowMs;
    return true;
  }
}
