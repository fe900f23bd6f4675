// Adapts the batch size to the network, much like TCP's congestion control. A batch that timed out
// or was reset would fail the same way again, so the next one is a quarter of its size. Each
// success doubles the size. A size that has failed is retried only after several successes, and
// needs more of them each time it fails.

const FIRST_PATIENCE = 4;
const MAX_PATIENCE = 64;

export class BatchSize {
  readonly #min: number;
  #size = Number.POSITIVE_INFINITY;
  #failedSize = Number.POSITIVE_INFINITY;
  /** The number of successes needed before `#failedSize` is retried, and the number so far. */
  #patience = FIRST_PATIENCE;
  #successes = 0;

  /** Sizes may be in any unit: bytes or keys. */
  constructor(min: number) {
    this.#min = min;
  }

  limit(wanted: number): number {
    return Math.min(wanted, this.#size);
  }

  failed(size: number): void {
    const wasRetried = this.#successes >= this.#patience;
    this.#patience = wasRetried ? Math.min(MAX_PATIENCE, 2 * this.#patience) : FIRST_PATIENCE;
    this.#successes = 0;
    this.#failedSize = size;
    this.#size = Math.max(this.#min, Math.floor(size / 4));
  }

  succeeded(): void {
    if (this.#size >= this.#failedSize) {
      this.#failedSize = Number.POSITIVE_INFINITY;
      this.#successes = 0;
    }
    const isRisky = 2 * this.#size >= this.#failedSize && Number.isFinite(this.#failedSize);
    if (!isRisky || ++this.#successes >= this.#patience) this.#size *= 2;
  }
}
