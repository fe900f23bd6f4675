// Writes the items of one slice after another.
import { FLOAT, LENGTH_BYTES, TEXT, WHOLE, WIDE_TEXT } from './tags.ts';

const FIRST_BYTES = 2048;
/** A tag, and a count or a double. */
const HEAD_BYTES = 10;
/** A shorter text is copied faster by a loop than by a call of the runtime. */
const SHORT_TEXT = 32;
const HALF_PAIR = /\p{Surrogate}/u;
/** The bits of NaN differ between processors. */
export const NAN: Buffer = Buffer.from('7ff8000000000000', 'hex');

export class SliceWriter {
  #bytes: Buffer;
  #at = LENGTH_BYTES;

  constructor(firstBytes: number = FIRST_BYTES) {
    this.#bytes = Buffer.allocUnsafe(LENGTH_BYTES + firstBytes);
  }

  get length(): number {
    return this.#at;
  }

  /** Returns the slice, and begins the next one. */
  take(): Uint8Array {
    this.#bytes.writeUInt32BE(this.#at - LENGTH_BYTES);
    const slice = new Uint8Array(this.#bytes.subarray(0, this.#at));
    this.#at = LENGTH_BYTES;
    return slice;
  }

  /** Returns a buffer that begins with the slice, and that later writes change. */
  peek(): Buffer {
    this.#bytes.writeUInt32BE(this.#at - LENGTH_BYTES);
    return this.#bytes;
  }

  reset(): void {
    this.#at = LENGTH_BYTES;
  }

  words(first: number, second: number): void {
    this.#reserve(HEAD_BYTES);
    this.#at = this.#bytes.writeInt32BE(second, this.#bytes.writeInt32BE(first, this.#at));
  }

  tag(tag: number): void {
    this.#reserve(HEAD_BYTES);
    this.#bytes[this.#at++] = tag;
  }

  counted(tag: number, count: number): void {
    this.tag(tag);
    this.count(count);
  }

  count(count: number): void {
    this.#reserve(HEAD_BYTES);
    let rest = count;
    for (; rest >= 0x80; rest >>>= 7) this.#bytes[this.#at++] = rest | 0x80;
    this.#bytes[this.#at++] = rest;
  }

  number(value: number): void {
    if (value >>> 0 === value && !Object.is(value, -0)) this.counted(WHOLE, value);
    else this.double(FLOAT, value);
  }

  double(tag: number, value: number): void {
    this.tag(tag);
    if (Number.isNaN(value)) this.#at += NAN.copy(this.#bytes, this.#at);
    else this.#at = this.#bytes.writeDoubleBE(value, this.#at);
  }

  /** Returns the length in bytes. A text that UTF-8 cannot hold gets the tag `WIDE_TEXT`. */
  text(value: string, tag: number = TEXT): number {
    if (value.length <= SHORT_TEXT && this.#ascii(value, tag)) return value.length;
    const encoding = isWellFormed(value) ? 'utf8' : 'utf16le';
    const length = Buffer.byteLength(value, encoding);
    this.counted(encoding === 'utf8' ? tag : WIDE_TEXT, length);
    this.#reserve(length);
    this.#at += this.#bytes.write(value, this.#at, length, encoding);
    return length;
  }

  bytes(value: Uint8Array): void {
    this.count(value.length);
    this.raw(value);
  }

  raw(value: Uint8Array): void {
    this.#reserve(value.length);
    this.#bytes.set(value, this.#at);
    this.#at += value.length;
  }

  #ascii(value: string, tag: number): boolean {
    this.#reserve(SHORT_TEXT + 2);
    const bytes = this.#bytes;
    let at = this.#at + 2;
    for (let place = 0; place < value.length; place++) {
      const code = value.charCodeAt(place);
      if (code >= 0x80) return false;
      bytes[at++] = code;
    }
    bytes[this.#at] = tag;
    bytes[this.#at + 1] = value.length;
    this.#at = at;
    return true;
  }

  #reserve(length: number): void {
    if (this.#at + length <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafe(Math.max(2 * this.#bytes.length, this.#at + length));
    this.#bytes.copy(larger, 0, 0, this.#at);
    this.#bytes = larger;
  }
}

export function isWellFormed(text: string): boolean {
  let at = 0;
  while (at < text.length && at < SHORT_TEXT && text.charCodeAt(at) < 0xd800) at++;
  return at === text.length || !HALF_PAIR.test(text);
}
