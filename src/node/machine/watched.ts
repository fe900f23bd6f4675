// Remembers an error of a stream, in case its reader hides it. So a broken store is not taken for a
// broken state machine.

export class WatchedChunks implements AsyncIterable<Uint8Array> {
  failure: { readonly cause: unknown } | undefined;
  readonly #pieces: AsyncIterable<Uint8Array>;
  readonly #taken: (() => void) | undefined;

  /** `taken` is called for each piece. */
  constructor(pieces: AsyncIterable<Uint8Array>, taken?: () => void) {
    this.#taken = taken;
    this.#pieces = pieces;
  }

  async *[Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    try {
      for await (const piece of this.#pieces) {
        this.#taken?.();
        yield piece;
      }
    } catch (cause) {
      this.failure = { cause };
      throw cause;
    }
  }
}
