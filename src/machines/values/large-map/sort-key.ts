// Writes values as bytes that sort as the values do, so an index compares nothing but bytes.
//
//   false < true < numbers < bigints < dates < strings
//
// No encoding is the start of another, so values can follow each other. No value begins with
// `BEYOND`, and no character does: some bytes and `BEYOND` sort after all that they begin.
import { isDate } from 'node:util/types';

/**
 * A value by which a `LargeMap` can index its entries.
 *
 * @category Defined machines
 */
export type IndexValue = string | number | bigint | boolean | Date;

type SortTypeName = 'boolean' | 'number' | 'bigint' | 'Date' | 'string';

const FALSE = 1;
const TRUE = 2;
const NUMBER = 3;
const NEGATIVE_BIGINT = 4;
const BIGINT = 5;
const DATE = 6;
const STRING = 7;
/** The first and the last tag of each type. */
const TAGS: Readonly<Record<SortTypeName, readonly [number, number]>> = {
  boolean: [FALSE, TRUE],
  number: [NUMBER, NUMBER],
  bigint: [NEGATIVE_BIGINT, BIGINT],
  Date: [DATE, DATE],
  string: [STRING, STRING],
};
const END_OF_STRING = 0;
const BEYOND = 0xff;
const FIRST_BYTES = 256;
/** A longer buffer is not kept for the next key. */
const MAX_KEPT_BYTES = 64 * 1024;
export const SEQUENCE_BYTES = 6;

export function isIndexValue(value: unknown): value is IndexValue {
  const type = typeof value;
  const isPrimitive = type === 'string' || type === 'number' || type === 'bigint';
  return isPrimitive || type === 'boolean' || isDate(value);
}

export function sortTypeOf(value: IndexValue): SortTypeName {
  return typeof value === 'object' ? 'Date' : (typeof value as SortTypeName);
}

export class SortKey {
  bytes: Buffer = Buffer.allocUnsafeSlow(FIRST_BYTES);
  length = 0;

  reset(): this {
    if (this.bytes.length > MAX_KEPT_BYTES) this.bytes = Buffer.allocUnsafeSlow(FIRST_BYTES);
    this.length = 0;
    return this;
  }

  copy(): Buffer {
    return Buffer.from(this.bytes.subarray(0, this.length));
  }

  equals({ bytes, length }: SortKey): boolean {
    return compareBytes(this.bytes, 0, this.length, bytes, length) === 0;
  }

  value(value: IndexValue): this {
    if (typeof value === 'string') return this.prefix(value).#byte(END_OF_STRING);
    if (typeof value === 'number') return this.#double(NUMBER, value);
    if (typeof value === 'boolean') return this.#byte(value ? TRUE : FALSE);
    if (typeof value === 'bigint') return this.#bigint(value);
    return this.#double(DATE, Date.prototype.getTime.call(value));
  }

  /** Writes a null or missing field, which sorts before or after all values. */
  none(nulls: 'first' | 'last'): this {
    return this.#byte(nulls === 'first' ? FALSE - 1 : STRING + 1);
  }

  /** Writes a byte that sorts before all values of this value's type, and after earlier types. */
  startOfType(value: IndexValue): this {
    return this.#byte(TAGS[sortTypeOf(value)][0]);
  }

  /** Writes a byte that sorts after all values of this value's type, and before later types. */
  endOfType(value: IndexValue): this {
    return this.#byte(TAGS[sortTypeOf(value)][1] + 1);
  }

  /** Writes the start of every string that begins with `text`. It sorts by UTF-16 code units. */
  prefix(text: string): this {
    this.#byte(STRING).#reserve(3 * text.length);
    const { bytes } = this;
    let to = this.length;
    for (let at = 0; at < text.length; at++) {
      const unit = text.charCodeAt(at);
      if (unit < 0x7f) bytes[to++] = unit + 1;
      else {
        if (unit >= 0x4000) bytes[to++] = 0xc0;
        bytes[to++] = unit < 0x4000 ? 0x80 + (unit >> 8) : unit >> 8;
        bytes[to++] = unit;
      }
    }
    this.length = to;
    return this;
  }

  /** Writes a string from its UTF-8. Returns false, and writes nothing, unless it is ASCII. */
  ascii(source: Uint8Array, start: number, end: number): boolean {
    this.#reserve(end - start + 2);
    const { bytes } = this;
    let to = this.length;
    bytes[to++] = STRING;
    for (let at = start; at < end; at++) {
      const unit = source[at] as number;
      if (unit >= 0x7f) return false;
      bytes[to++] = unit + 1;
    }
    bytes[to++] = END_OF_STRING;
    this.length = to;
    return true;
  }

  raw(source: Uint8Array, start: number = 0, end: number = source.length): this {
    this.#reserve(end - start);
    for (let at = start; at < end; at++) this.bytes[this.length++] = source[at] as number;
    return this;
  }

  beyond(): this {
    return this.#byte(BEYOND);
  }

  sequence(sequence: number): this {
    this.#reserve(SEQUENCE_BYTES);
    this.length = this.bytes.writeUIntBE(sequence, this.length, SEQUENCE_BYTES);
    return this;
  }

  /** The two zeros are equal, and NaN comes last. */
  #double(tag: number, value: number): this {
    this.#byte(tag).#reserve(8);
    const { bytes, length } = this;
    this.length += 8;
    if (Number.isNaN(value)) bytes.fill(0xff, length, this.length);
    else {
      bytes.writeDoubleBE(value === 0 ? 0 : value, length);
      if (value < 0) this.#invert(length);
      else bytes[length] = (bytes[length] as number) | 0x80;
    }
    return this;
  }

  #bigint(value: bigint): this {
    const digits = (value < 0n ? -value : value).toString(16);
    this.#byte(value < 0n ? NEGATIVE_BIGINT : BIGINT).#reserve(4 + digits.length);
    const start = this.length;
    this.length = this.bytes.writeUInt32BE(digits.length, start);
    this.length += this.bytes.write(digits, this.length, 'latin1');
    if (value < 0n) this.#invert(start);
    return this;
  }

  #invert(start: number): void {
    for (let at = start; at < this.length; at++) this.bytes[at] = ~(this.bytes[at] as number);
  }

  #byte(byte: number): this {
    this.#reserve(1);
    this.bytes[this.length++] = byte;
    return this;
  }

  #reserve(length: number): void {
    if (this.length + length <= this.bytes.length) return;
    const larger = Buffer.allocUnsafeSlow(2 * (this.length + length));
    this.bytes.copy(larger, 0, 0, this.length);
    this.bytes = larger;
  }
}

/** Compares a part of `one` with the first `length` bytes of `other`. */
export function compareBytes(
  one: Uint8Array,
  start: number,
  end: number,
  other: Uint8Array,
  length: number,
): number {
  const common = Math.min(end - start, length);
  for (let at = 0; at < common; at++) {
    const difference = (one[start + at] as number) - (other[at] as number);
    if (difference !== 0) return difference;
  }
  return end - start - length;
}
