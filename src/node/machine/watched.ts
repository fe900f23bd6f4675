// Remembers an error of a stream, in case its reader hides it. So a broken store is not taken for a
// broken state machine.

export class WatchedChunks implements AsyncIterable<Uint8Array> {
  failure: { readonly cause: unknown } | undefined;
  readonly #pieces: AsyncIterable<Uint8Array>;

  constructor(pieces: AsyncIterable<Uint8Array>) {
    this.#pieces = pieces;
  }

  async *[Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    try {
      yield* this.#pieces;
    } catch (cause) {
      this.failure = { cause };
      throw cause;
    }
  }
}
