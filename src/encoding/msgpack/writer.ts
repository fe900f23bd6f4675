// Writes plain values as MessagePack. The bytes are the same as those of msgpackr 2, which members
// with earlier releases use, except for the values that msgpackr refuses or changes: objects with
// many keys, and -0.
import { Buffer } from 'node:buffer';
import { isDate, isUint8Array } from 'node:util/types';
import { isPlainObject } from '../../lib/check-arguments.ts';
import { Block, Body, LENGTH_BYTES } from './block.ts';

/** How deeply a value may be nested: a count. */
const MAX_DEPTH = 64;
/** The bytes of small values share blocks of this length. */
const BLOCK_BYTES = 32 * 1024;
/** Room for the fields after long bytes, each of which would otherwise double the block. */
const SPARE_BYTES = 1024;
/** The longest value that is written without making room for it: a date. */
const SMALL_BYTES = 15;
/** Strings up to this length are written unit by unit, which is faster for short ones. */
const SHORT_UNITS = 24;
/** Longer text is not written before its bytes are counted. */
const GUESSED_UNITS = 1024;
/** The most bytes that UTF-8 takes for one unit of a string. */
const MAX_UNIT_BYTES = 3;
const LONE_SURROGATE = /\p{Surrogate}/u;

export class MsgpackWriter {
  #target = Buffer.alloc(0);
  #block = blockOf(this.#target);
  /** Where the current value begins, with the room for its length. */
  #start = 0;
  #at = 0;
  #isWriting = false;

  /** Like `writeBody`; returns the bytes themselves. */
  write(value: unknown): Uint8Array {
    return this.writeBody(value).bytes;
  }

  /**
   * Returns bytes that nothing changes afterwards, so they can be kept. Throws a TypeError or
   * RangeError when `value` could not be read back as the same value.
   */
  writeBody(value: unknown): Body {
    // A getter inside the value may call this writer again.
    if (this.#isWriting) return new MsgpackWriter().writeBody(value);
    this.#isWriting = true;
    this.#start = this.#at;
    try {
      this.#need(LENGTH_BYTES + SMALL_BYTES);
      this.#at += LENGTH_BYTES;
      this.#value(value, 0);
      const at = this.#start + LENGTH_BYTES;
      const length = this.#at - at;
      this.#block.writeLength(at, length);
      return new Body(this.#block, at, length);
    } catch (error) {
      this.#at = this.#start;
      throw error;
    } finally {
      // A caller that keeps a small value must not keep a large block with it.
      if (this.#target.length > BLOCK_BYTES) {
        this.#target = Buffer.alloc(0);
        this.#at = 0;
      }
      this.#isWriting = false;
    }
  }

  #value(value: unknown, depth: number): void {
    // The most frequent checks for room are made in place: a young process pays for each call.
    if (this.#at + SMALL_BYTES > this.#target.length) this.#need(SMALL_BYTES);
    switch (typeof value) {
      case 'string':
        this.#text(value);
        return;
      case 'number':
        if (value > 0 && (value & 0x7f) === value) this.#target[this.#at++] = value;
        else this.#number(value);
        return;
      case 'boolean':
        this.#target[this.#at++] = value ? 0xc3 : 0xc2;
        return;
      case 'undefined':
        // MessagePack has no undefined: extension 0 stands for it.
        this.#head(0xd4, 0, 2);
        return;
      case 'object':
        if (value === null) this.#target[this.#at++] = 0xc0;
        else this.#object(value, depth);
        return;
      default:
        throw new TypeError(`a ${typeof value} is not a plain value`);
    }
  }

  #object(value: object, depth: number): void {
    if (depth === MAX_DEPTH) throw new RangeError(`it is nested deeper than ${MAX_DEPTH}`);
    if (Array.isArray(value)) {
      if (value.length < 0x10) this.#target[this.#at++] = 0x90 | value.length;
      else this.#count(value.length, 0xdc);
      // By index: a hole is written as undefined.
      for (let at = 0; at < value.length; at++) this.#value(value[at], depth + 1);
    } else if (isPlainObject(value)) {
      const keys = Object.keys(value);
      this.#count(keys.length, 0xde);
      for (const key of keys) {
        if (key === '__proto__') throw new TypeError('a key is named __proto__');
        this.#text(key);
        this.#value(value[key], depth + 1);
      }
    } else if (isUint8Array(value)) {
      this.#bytes(value);
    } else if (isDate(value)) {
      this.#date(value);
    } else {
      throw new TypeError(`a ${value.constructor.name} is not a plain value`);
    }
  }

  #number(value: number): void {
    const target = this.#target;
    if (value >>> 0 === value && !Object.is(value, -0)) {
      if (value < 0x80) target[this.#at++] = value;
      else if (value < 0x100) this.#head(0xcc, value, 1);
      else if (value < 0x1_0000) this.#head(0xcd, value, 2);
      else this.#head(0xce, value, 4);
    } else if (value >> 0 === value && value < 0) {
      if (value >= -0x20) target[this.#at++] = value;
      else if (value >= -0x80) this.#head(0xd0, value, 1);
      else if (value >= -0x8000) this.#head(0xd1, value, 2);
      else this.#head(0xd2, value, 4);
    } else {
      target[this.#at++] = 0xcb;
      this.#at = target.writeDoubleBE(value, this.#at);
    }
  }

  #text(text: string): void {
    const units = text.length;
    if (units <= SHORT_UNITS) {
      if (this.#at + units >= this.#target.length) this.#need(units + 1);
      const target = this.#target;
      const from = this.#at + 1;
      let at = 0;
      for (; at < units; at++) {
        const unit = text.charCodeAt(at);
        if (unit >= 0x80) break;
        target[from + at] = unit;
      }
      if (at === units) {
        target[this.#at] = 0xa0 | units;
        this.#at = from + units;
        return;
      }
    } else if (units <= GUESSED_UNITS && text.charCodeAt(0) < 0x80 && this.#ascii(text)) return;
    const bytes = Buffer.byteLength(text);
    if (bytes !== units && LONE_SURROGATE.test(text)) {
      throw new TypeError('a string has half a surrogate pair');
    }
    this.#need(bytes + SMALL_BYTES);
    this.#textHead(bytes);
    this.#at += this.#target.write(text, this.#at);
  }

  /**
   * Writes `text` as if each unit took one byte, which saves counting the bytes first. Writes
   * nothing and returns false if that is wrong.
   */
  #ascii(text: string): boolean {
    this.#need(MAX_UNIT_BYTES * text.length + SMALL_BYTES);
    const before = this.#at;
    this.#textHead(text.length);
    const written = this.#target.write(text, this.#at);
    if (written === text.length) this.#at += written;
    else this.#at = before;
    return written === text.length;
  }

  #textHead(bytes: number): void {
    if (bytes < 0x20) this.#target[this.#at++] = 0xa0 | bytes;
    else if (bytes < 0x100) this.#head(0xd9, bytes, 1);
    else this.#count(bytes, 0xda);
  }

  #bytes(bytes: Uint8Array): void {
    this.#need(bytes.length + SMALL_BYTES);
    if (bytes.length < 0x100) this.#head(0xc4, bytes.length, 1);
    else this.#count(bytes.length, 0xc5);
    this.#target.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  /** A MessagePack timestamp of 4, 8 or 12 bytes, whichever is enough. */
  #date(date: Date): void {
    const ms = date.getTime();
    const seconds = Math.floor(ms / 1000);
    const nanoseconds = (ms - seconds * 1000) * 1_000_000;
    const isShort = seconds >= 0 && seconds < 0x1_0000_0000;
    if (Number.isNaN(ms)) {
      this.#head(0xd4, 0xffff, 2);
    } else if (isShort && nanoseconds === 0) {
      this.#head(0xd6, 0xff, 1);
      this.#uint(seconds, 4);
    } else if (isShort) {
      this.#head(0xd7, 0xff, 1);
      this.#uint(nanoseconds * 4, 4);
      this.#uint(seconds, 4);
    } else {
      this.#head(0xc7, 0x0cff, 2);
      this.#uint(nanoseconds, 4);
      this.#uint(Math.floor(seconds / 0x1_0000_0000), 4);
      this.#uint(seconds, 4);
    }
  }

  /**
   * `short` is the token for up to 15 items, if there is one. `long` is for 16 bits, `long + 1` for
   * 32.
   */
  #count(count: number, long: number): void {
    if (count < 0x1_0000) this.#head(long, count, 2);
    else this.#head(long + 1, count, 4);
  }

  #head(token: number, value: number, bytes: number): void {
    const target = this.#target;
    target[this.#at++] = token;
    for (let shift = 8 * (bytes - 1); shift >= 0; shift -= 8) target[this.#at++] = value >>> shift;
  }

  #uint(value: number, bytes: number): void {
    const target = this.#target;
    for (let shift = 8 * (bytes - 1); shift >= 0; shift -= 8) target[this.#at++] = value >>> shift;
  }

  #need(bytes: number): void {
    if (this.#at + bytes <= this.#target.length) return;
    const begun = this.#target.subarray(this.#start, this.#at);
    const room = 2 * begun.length + bytes + SPARE_BYTES;
    this.#target = Buffer.allocUnsafeSlow(Math.max(BLOCK_BYTES, room));
    this.#target.set(begun);
    this.#block = blockOf(this.#target);
    this.#start = 0;
    this.#at = begun.length;
  }
}

function blockOf(buffer: Buffer): Block {
  return new Block(buffer, true, 'buffer');
}
