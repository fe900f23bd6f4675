// Chooses how many commands `applyBatch` gets at once. A batch cannot be interrupted, so it has to
// fit into a time slice, and only earlier batches tell how long a command takes.
//
// A batch also has a fixed cost, such as a commit that waits for the disk. If that alone took a
// slice, batches would shrink to one command and gain nothing. So a batch may take a slice more
// than a batch of one does.

const FIRST_SIZE = 16;
const MAX_GROWTH = 4;

export class BatchLimit {
  /** The most entries in the next batch. */
  limit: number = FIRST_SIZE;
  readonly #sliceMs: number;
  #fixedMs = 0;

  constructor(sliceMs: number) {
    this.#sliceMs = sliceMs;
  }

  /** A batch of `count` entries has blocked the event loop for `tookMs`. */
  measured(count: number, tookMs: number): void {
    this.#fixedMs = count === 1 ? tookMs : Math.min(this.#fixedMs, tookMs);
    const allowedMs = this.#sliceMs + this.#fixedMs;
    const fitting = (count * allowedMs) / tookMs;
    if (tookMs > allowedMs) this.limit = Math.max(1, Math.floor(fitting));
    else this.limit = Math.max(this.limit, Math.min(Math.ceil(fitting), MAX_GROWTH * count));
  }
}
