// Reads and writes binary formats.
import { CoxswainError } from '../errors.ts';

const SLAB_BYTES = 1024 * 1024;

/**
 * Allocates small blocks as parts of large ones, which is much cheaper than a new block for each
 * frame. No block is given out twice, so it may be kept; that keeps the large one in memory.
 */
export class SlabAllocator {
  #slab: Uint8Array = new Uint8Array(0);
  #used = 0;
  readonly #allocate: (bytes: number) => Uint8Array;

  /**
   * `allocate` may give memory that is not filled with zeros, if all that is taken is written and
   * nothing else is read.
   */
  constructor(allocate: (bytes: number) => Uint8Array = (bytes) => new Uint8Array(bytes)) {
    this.#allocate = allocate;
  }

  take(bytes: number): Uint8Array {
    if (bytes > SLAB_BYTES / 4) return this.#allocate(bytes);
    if (this.#used + bytes > this.#slab.length) {
      this.#slab = this.#allocate(SLAB_BYTES);
      this.#used = 0;
    }
    const block = this.#slab.subarray(this.#used, this.#used + bytes);
    this.#used += bytes;
    return block;
  }
}

/** Writes big-endian fields, one after another, into a block of known size. */
export class ByteWriter {
  readonly #target: Uint8Array;
  #at: number;

  constructor(target: Uint8Array, at = 0) {
    this.#target = target;
    this.#at = at;
  }

  /** What has been written so far. */
  block(): Uint8Array {
    return this.#target.subarray(0, this.#at);
  }

  u8(value: number): void {
    this.#target[this.#at++] = value;
  }

  u32(value: number): void {
    const target = this.#target;
    target[this.#at++] = value >>> 24;
    target[this.#at++] = value >>> 16;
    target[this.#at++] = value >>> 8;
    target[this.#at++] = value;
  }

  /** A whole number from 0 to 2^53 - 1, in eight bytes. */
  u53(value: number): void {
    const target = this.#target;
    const high = Math.floor(value / 0x1_0000_0000);
    const at = this.#at;
    for (let byte = 0; byte < 4; byte++) {
      target[at + byte] = high >>> (24 - 8 * byte);
      target[at + 4 + byte] = value >>> (24 - 8 * byte);
    }
    this.#at = at + 8;
  }

  /** A whole number below 2^64. */
  u64(value: bigint): void {
    this.u32(Number(value >> 32n));
    this.u32(Number(value & 0xffff_ffffn));
  }

  bytes(value: Uint8Array): void {
    this.#target.set(value, this.#at);
    this.#at += value.length;
  }
}

/**
 * Reads what ByteWriter has written. Throws ERR_FRAME when bytes are missing, left over or out of
 * range. Reading a number calls nothing else: in a young process, calls are its main cost.
 */
export class ByteReader {
  readonly #source: Uint8Array;
  #at: number;

  constructor(source: Uint8Array, at = 0) {
    this.#source = source;
    this.#at = at;
  }

  get remaining(): number {
    return this.#source.length - this.#at;
  }

  u8(): number {
    if (this.#at >= this.#source.length) throw this.#missing(1);
    return this.#source[this.#at++] ?? 0;
  }

  u32(): number {
    const source = this.#source;
    if (this.#at + 4 > source.length) throw this.#missing(4);
    const high = ((source[this.#at] ?? 0) << 24) | ((source[this.#at + 1] ?? 0) << 16);
    const low = ((source[this.#at + 2] ?? 0) << 8) | (source[this.#at + 3] ?? 0);
    this.#at += 4;
    return (high | low) >>> 0;
  }

  u53(): number {
    const source = this.#source;
    const at = this.#at;
    if (at + 8 > source.length) throw this.#missing(8);
    let high = 0;
    let low = 0;
    for (let byte = at; byte < at + 4; byte++) {
      high = (high << 8) | (source[byte] ?? 0);
      low = (low << 8) | (source[byte + 4] ?? 0);
    }
    this.#at = at + 8;
    if (high >>> 0 > 0x1f_ffff) throw frameError('a number is over 2^53');
    // The product would make V8 treat even a small result as a float.
    return high === 0 ? low >>> 0 : high * 0x1_0000_0000 + (low >>> 0);
  }

  u64(): bigint {
    const high = BigInt(this.u32());
    return (high << 32n) | BigInt(this.u32());
  }

  /** The bytes that are being read. */
  get source(): Uint8Array {
    return this.#source;
  }

  /** Skips `count` bytes, and returns where they start. */
  skip(count: number): number {
    if (this.#at + count > this.#source.length) throw this.#missing(count);
    const at = this.#at;
    this.#at += count;
    return at;
  }

  /** A view, not a copy. */
  bytes(count: number): Uint8Array {
    if (this.#at + count > this.#source.length) throw this.#missing(count);
    const view = this.#source.subarray(this.#at, this.#at + count);
    this.#at += count;
    return view;
  }

  flag(): boolean {
    const value = this.u8();
    if (value > 1) throw frameError(`a flag is ${value}`);
    return value === 1;
  }

  /**
   * The number of items that follow, as a u32. Each takes at least `minBytes`, so a number for
   * which too few bytes are left is refused.
   */
  count(minBytes: number): number {
    const count = this.u32();
    if (count * minBytes > this.remaining) throw frameError(`${count} items cannot follow`);
    return count;
  }

  end(): void {
    if (this.#at < this.#source.length) throw frameError(`${this.remaining} bytes too many`);
  }

  #missing(count: number): CoxswainError {
    return frameError(`${count - this.remaining} bytes missing`);
  }
}

/** Joins all parts into one block, in order. */
export function joinBytes(parts: readonly Uint8Array[]): Uint8Array {
  const block = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    block.set(part, at);
    at += part.length;
  }
  return block;
}

export function frameError(message: string, cause?: unknown): CoxswainError {
  return new CoxswainError('ERR_FRAME', message, cause === undefined ? {} : { cause });
}

/** The same memory as a plain Uint8Array, so that its parts and their copies are no Buffers. */
export function plainView(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}
