// Finds the batch size that a line can carry, much as TCP finds its window. A batch that timed out
// or was reset would fail in the same way again, so the next one has a quarter of its size. Each
// success doubles the size. A size that has failed is tried again only after several successes, and
// after more of them each time that it fails.

const FIRST_PATIENCE = 4;
const MAX_PATIENCE = 64;

export class BatchSize {
  readonly #min: number;
  #size = Number.POSITIVE_INFINITY;
  #failedSize = Number.POSITIVE_INFINITY;
  /** The successes that are needed before `#failedSize` is tried again, and those so far. */
  #patience = FIRST_PATIENCE;
  #successes = 0;

  /** Sizes have any unit: bytes or keys. */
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
