// Finds frames, each behind its length as u32, however their bytes are cut into chunks.
import { LENGTH_BYTES } from './tags.ts';

/** Is given one frame: `bytes` from `start`, where its length is, up to `end`. */
export type FrameListener = (bytes: Buffer, start: number, end: number) => void;

export class FrameSplitter {
  readonly #listener: FrameListener;
  /** The chunks that do not make a whole frame yet, and how many bytes that frame needs. */
  #chunks: Uint8Array[] = [];
  #length = 0;
  #needed: number = LENGTH_BYTES;

  constructor(listener: FrameListener) {
    this.#listener = listener;
  }

  get isBetweenFrames(): boolean {
    return this.#length === 0;
  }

  add(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
    this.#length += chunk.length;
    if (this.#length < this.#needed) return;
    const bytes = Buffer.concat(this.#chunks);
    let start = 0;
    for (;;) {
      const hasLength = bytes.length - start >= LENGTH_BYTES;
      this.#needed = LENGTH_BYTES + (hasLength ? bytes.readUInt32BE(start) : 0);
      if (bytes.length - start < this.#needed) break;
      this.#listener(bytes, start, start + this.#needed);
      start += this.#needed;
    }
    this.#chunks = [bytes.subarray(start)];
    this.#length = bytes.length - start;
  }
}
