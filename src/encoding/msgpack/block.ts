// Many small values in one block of memory. A view of a value takes more memory than the value
// itself, so a value is known by its place, and a view is made only for those who ask for one.

import { Buffer } from 'node:buffer';

/** Length of the number that is in front of each body, if the block has such numbers. */
export const LENGTH_BYTES = 4;

/** Up to this length, a loop copies a body faster than a view of it is made. */
const LOOPED_BYTES = 96;

/** What a view of a part of the block is. */
export type ViewKind = 'buffer' | 'bytes';

export class Block {
  readonly bytes: Uint8Array;
  /** The length of each body is in front of it, in four bytes, as it is in a frame. */
  readonly hasLengths: boolean;
  readonly #kind: ViewKind;
  /** `bytes.buffer` is a slow call, so it is made once, for the first view. */
  #memory: ArrayBufferLike | undefined;
  #buffer: Buffer | undefined;

  constructor(bytes: Uint8Array, hasLengths: boolean, kind: ViewKind = 'bytes') {
    this.bytes = bytes;
    this.hasLengths = hasLengths;
    this.#kind = kind;
    this.#buffer = Buffer.isBuffer(bytes) ? bytes : undefined;
  }

  /** The same bytes as a Buffer. */
  get buffer(): Buffer {
    const { bytes } = this;
    this.#buffer ??= Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    return this.#buffer;
  }

  /** Writes the length of the body that begins at `at`. */
  writeLength(at: number, length: number): void {
    const { bytes } = this;
    bytes[at - 4] = length >>> 24;
    bytes[at - 3] = length >>> 16;
    bytes[at - 2] = length >>> 8;
    bytes[at - 1] = length;
  }

  /** The length of the body that begins at `at`, if the block has lengths. */
  readLength(at: number): number {
    const { bytes } = this;
    const low = ((bytes[at - 3] ?? 0) << 16) | ((bytes[at - 2] ?? 0) << 8) | (bytes[at - 1] ?? 0);
    return (bytes[at - 4] ?? 0) * 2 ** 24 + low;
  }

  /** A view, not a copy. */
  view(at: number, length: number): Uint8Array {
    const { bytes } = this;
    if (at === 0 && length === bytes.length) return bytes;
    this.#memory ??= bytes.buffer;
    if (this.#kind === 'buffer') return Buffer.from(this.#memory, bytes.byteOffset + at, length);
    return new Uint8Array(this.#memory, bytes.byteOffset + at, length);
  }

  /** Like `view`, but always a Buffer. */
  bufferView(at: number, length: number): Buffer {
    this.#memory ??= this.bytes.buffer;
    return Buffer.from(this.#memory, this.bytes.byteOffset + at, length);
  }
}

/** Bytes that nothing changes, at a place in a block. */
export class Body {
  // Without `declare`, each new body would call a function that sets these to undefined first.
  declare readonly block: Block;
  declare readonly at: number;
  declare readonly length: number;

  constructor(block: Block, at: number, length: number) {
    this.block = block;
    this.at = at;
    this.length = length;
  }

  /** All of `bytes`, without a copy. */
  static of(bytes: Uint8Array): Body {
    const kind = Buffer.isBuffer(bytes) ? 'buffer' : 'bytes';
    return new Body(new Block(bytes, false, kind), 0, bytes.length);
  }

  /** A view, not a copy. */
  get bytes(): Uint8Array {
    return this.block.view(this.at, this.length);
  }

  copyTo(target: Uint8Array, to: number): void {
    const { at, block, length } = this;
    if (length > LOOPED_BYTES) return target.set(this.bytes, to);
    for (let done = 0; done < length; done++) target[to + done] = block.bytes[at + done] as number;
  }
}
