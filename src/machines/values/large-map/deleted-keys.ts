// The keys that a map has lost since its last snapshot, as the frames that the next part holds.
import { SliceWriter } from '../slices/slice-writer.ts';
import { DELETIONS } from '../slices/tags.ts';

const FRAME_BYTES = 64 * 1024;

export class DeletedKeys {
  /** In bytes. */
  length = 0;
  readonly #frames: Uint8Array[] = [];
  #writer: SliceWriter | undefined;

  /** `key` is the item of a key. */
  add(key: Uint8Array): void {
    if (this.#writer === undefined) {
      this.#writer = new SliceWriter(0);
      this.#writer.tag(DELETIONS);
    }
    this.#writer.raw(key);
    this.length += key.length;
    if (this.#writer.length >= FRAME_BYTES) this.frames();
  }

  frames(): readonly Uint8Array[] {
    if (this.#writer !== undefined) this.#frames.push(this.#writer.take());
    this.#writer = undefined;
    return this.#frames;
  }
}
