// Copies pieces of any length into chunks of one length, which a repair sends as they are.

const CHUNK_BYTES = 256 * 1024;

export class ChunkPacker {
  readonly #full: Uint8Array[] = [];
  #chunk = Buffer.allocUnsafe(1024);
  #length = 0;

  add(piece: Uint8Array): void {
    for (let at = 0; at < piece.length;) {
      if (this.#length === this.#chunk.length) this.#makeRoom();
      const count = Math.min(piece.length - at, this.#chunk.length - this.#length);
      this.#chunk.set(
        count === piece.length ? piece : piece.subarray(at, at + count),
        this.#length,
      );
      this.#length += count;
      at += count;
    }
  }

  /** Takes the chunks that are full. */
  full(): readonly Uint8Array[] {
    return this.#full.splice(0);
  }

  /** Returns the remaining chunks. Nothing may be added afterwards. */
  end(): readonly Uint8Array[] {
    return [...this.#full, this.#chunk.subarray(0, this.#length)];
  }

  #makeRoom(): void {
    const old = this.#chunk;
    this.#chunk = Buffer.allocUnsafe(Math.min(16 * old.length, CHUNK_BYTES));
    if (old.length === CHUNK_BYTES) this.#full.push(old);
    this.#length = old.length === CHUNK_BYTES ? 0 : old.copy(this.#chunk);
  }
}
