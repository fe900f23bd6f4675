// Reads what BlockWriter wrote. Throws ERR_FRAME on anything short, long or out of range, before it
// makes room for what a damaged length promises.
import { frameError } from '../lib/bytes.ts';
import { decodeUtf8 } from '../lib/encodings.ts';

/** Texts up to this length are read byte by byte, which is faster for short ones. */
const SHORT_BYTES = 16;
const DIGITS = Array.from('0123456789abcdef', (digit) => digit.charCodeAt(0));
const { fromCharCode } = String;

/** Roughly the memory for one item of a list: a dot, an entry of a context, or a label. */
const ITEM_BYTES = 100;

/** Is called with the bytes of memory that are about to be used. It throws to stop the reading. */
export type ChargeMemory = (bytes: number) => void;

export class BlockReader {
  readonly #charge: ChargeMemory;
  readonly #source: Uint8Array;
  #at: number;
  /** 2 once a string was not ASCII: one such character doubles the memory for a whole string. */
  #unitBytes = 1;
  readonly #known: string[] = [];

  constructor(source: Uint8Array, at: number, charge: ChargeMemory) {
    this.#source = source;
    this.#at = at;
    this.#charge = charge;
  }

  byte(): number {
    const value = this.#source[this.#at];
    if (value === undefined) throw frameError('the block ends too soon');
    this.#at++;
    return value;
  }

  number(): number {
    let value = 0;
    for (let weight = 1; ; weight *= 0x80) {
      const byte = this.byte();
      value += (byte & 0x7f) * weight;
      if (!Number.isSafeInteger(value)) throw frameError('a number is over 2^53');
      if (byte <= 0x7f) return value;
    }
  }

  step(before: number): number {
    const first = this.byte();
    const change = (first & 0x3f) + (first > 0x7f ? this.number() * 0x40 : 0);
    const value = (first & 0x40) === 0 ? before + change : before - change;
    if (Number.isSafeInteger(value) && value >= 0) return value;
    throw frameError('a number is out of range');
  }

  /** How many items of at least one byte follow. Each of them is charged with `itemBytes`. */
  count(itemBytes: number = ITEM_BYTES): number {
    const count = this.number();
    if (count > this.#source.length - this.#at) throw frameError(`${count} items cannot follow`);
    if (count > 0) this.#charge(count * itemBytes);
    return count;
  }

  text(): string {
    const length = this.number();
    const from = this.#at;
    const end = from + length;
    if (end > this.#source.length) throw frameError('the block ends too soon');
    if (length > SHORT_BYTES) {
      this.#charge(length);
      return this.#decoded(length);
    }
    let text = '';
    for (let at = from; at < end; at++) {
      const byte = this.#source[at] ?? 0;
      if (byte > 0x7f) return this.#decoded(length);
      text += fromCharCode(byte);
    }
    this.#at = end;
    return text;
  }

  #decoded(length: number): string {
    const text = decodeUtf8(this.raw(length));
    if (text.length < length) this.#unitBytes = 2;
    return text;
  }

  /** Charges for a copy of a string that was read before. */
  chargeCopy({ length }: string): void {
    if (length > SHORT_BYTES) this.#charge(length * this.#unitBytes);
  }

  repeated(): string {
    const place = this.number();
    if (place === 0) {
      const text = this.text();
      this.#known.push(text);
      return text;
    }
    const text = this.#known[place - 1];
    if (text === undefined) throw frameError('a text is named that was not there before');
    // The string is shared here, but each version has a copy once it is stored or turned into JSON.
    this.chargeCopy(text);
    return text;
  }

  /** A view, not a copy. */
  block(): Uint8Array {
    return this.raw(this.number());
  }

  raw(length: number): Uint8Array {
    const end = this.#at + length;
    if (end > this.#source.length) throw frameError('the block ends too soon');
    const bytes = this.#source.subarray(this.#at, end);
    this.#at = end;
    return bytes;
  }

  /** 16 hex digits for 8 bytes. */
  hex(): string {
    const source = this.#source;
    const at = this.#at;
    if (at + 8 > source.length) throw frameError('the block ends too soon');
    this.#at += 8;
    const high = wordAt(source, at);
    return hexOf(high, wordAt(source, at + 4));
  }

  end(): void {
    const left = this.#source.length - this.#at;
    if (left > 0) throw frameError(`${left} bytes too many`);
  }
}

function wordAt(source: Uint8Array, at: number): number {
  const a = source[at] ?? 0;
  const b = source[at + 1] ?? 0;
  return (a << 24) | (b << 16) | ((source[at + 2] ?? 0) << 8) | (source[at + 3] ?? 0);
}

/** The 16 hex digits of two numbers of 32 bits. One call is faster than putting texts together. */
export function hexOf(high: number, low: number): string {
  return fromCharCode(
    digit(high, 28),
    digit(high, 24),
    digit(high, 20),
    digit(high, 16),
    digit(high, 12),
    digit(high, 8),
    digit(high, 4),
    digit(high, 0),
    digit(low, 28),
    digit(low, 24),
    digit(low, 20),
    digit(low, 16),
    digit(low, 12),
    digit(low, 8),
    digit(low, 4),
    digit(low, 0),
  );
}

function digit(word: number, shift: number): number {
  return DIGITS[(word >>> shift) & 0xf] ?? 0;
}
