// Tells since when the state machine has been busy.
import type { Clock } from '../../contracts/index.ts';

export class WorkWatch {
  /** When a restore last took a chunk of its snapshot. */
  restoredMs: number = Number.NEGATIVE_INFINITY;
  readonly #clock: Pick<Clock, 'now'>;
  #count = 0;
  #sinceMs = Number.POSITIVE_INFINITY;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /**
   * `clock.now()` at the start of the work, or when a part of it last ended; Infinity when idle.
   */
  get sinceMs(): number {
    return this.#sinceMs;
  }

  begin(): void {
    this.#count++;
    if (this.#count === 1) this.#sinceMs = this.#clock.now();
  }

  /** Counts `pending` as work until it settles, and returns it. */
  during<T>(pending: Promise<T>): Promise<T> {
    const end = () => this.end();
    this.begin();
    pending.then(end, end);
    return pending;
  }

  chunkRestored(): void {
    this.restoredMs = this.#clock.now();
  }

  end(): void {
    this.#count--;
    this.#sinceMs = this.#count > 0 ? this.#clock.now() : Number.POSITIVE_INFINITY;
  }
}
