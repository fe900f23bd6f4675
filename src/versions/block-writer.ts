// Writes numbers, texts and bytes one after another, in as few bytes as they need.
import { CoxswainError } from '../errors.ts';
import { writeUtf8 } from '../lib/encodings.ts';

const FIRST_BYTES = 2048;
/** A writer that has written more than this gives the memory back. */
const MAX_KEPT_BYTES = 1024 * 1024;
/** Of the longest number. */
const NUMBER_BYTES = 8;
const HALF_PAIR = /\p{Surrogate}/u;

export class BlockWriter {
  #target = new Uint8Array(FIRST_BYTES);
  #at = 0;
  /** Texts that were written before, by their place. */
  readonly #known = new Map<string, number>();

  /** What was written. It is overwritten once the writer begins again. */
  bytes(): Uint8Array {
    return this.#target.subarray(0, this.#at);
  }

  /**
   * Begins with `room` bytes for the caller to fill. Memory for each block anew would make V8
   * collect garbage much more often.
   */
  begin(room: number): void {
    if (this.#target.length > MAX_KEPT_BYTES) this.#target = new Uint8Array(FIRST_BYTES);
    this.#at = room;
    this.#known.clear();
  }

  /** Makes room for so many bytes at once. */
  reserve(bytes: number): void {
    this.#need(bytes);
  }

  byte(value: number): void {
    this.#need(1);
    this.#target[this.#at++] = value;
  }

  /** A whole number from 0 to 2^53 - 1: seven bits a byte, the lowest first. */
  number(value: number): void {
    this.#need(NUMBER_BYTES);
    let left = value;
    while (left > 0x7f) {
      this.#target[this.#at++] = (left % 0x80) | 0x80;
      left = Math.floor(left / 0x80);
    }
    this.#target[this.#at++] = left;
  }

  /** How far `value` is from `before`, in either direction: near ones take one byte. */
  step(value: number, before: number): void {
    const change = Math.abs(value - before);
    const sign = value < before ? 0x40 : 0;
    this.byte((change > 0x3f ? 0x80 : 0) | sign | (change % 0x40));
    if (change > 0x3f) this.number(Math.floor(change / 0x40));
  }

  /**
   * Writes `text` from the code unit `from` on. Throws ERR_VERSION_RECORD on a text with half a
   * surrogate pair, which UTF-8 cannot hold.
   */
  text(text: string, from: number = 0): void {
    if (!this.#shortAscii(text, from)) this.#anyText(from === 0 ? text : text.slice(from));
  }

  /** Most texts are like this. Returns false for all others. */
  #shortAscii(text: string, from: number): boolean {
    const length = text.length - from;
    if (length > 0x7f) return false;
    this.#need(1 + length);
    const target = this.#target;
    const start = this.#at + 1 - from;
    for (let at = from; at < text.length; at++) {
      const unit = text.charCodeAt(at);
      if (unit > 0x7f) return false;
      target[start + at] = unit;
    }
    target[this.#at] = length;
    this.#at += 1 + length;
    return true;
  }

  #anyText(text: string): void {
    if (HALF_PAIR.test(text)) {
      const message = `a version cannot be sent: ${JSON.stringify(text)} has half a character`;
      throw new CoxswainError('ERR_VERSION_RECORD', message);
    }
    this.#need(NUMBER_BYTES + text.length * 3);
    // Most texts are short, and their length takes one byte.
    const start = this.#at + 1;
    const end = writeUtf8(this.#target, start, text);
    const length = end - start;
    if (length <= 0x7f) {
      this.#target[this.#at] = length;
      this.#at = end;
      return;
    }
    this.number(length);
    this.#at = writeUtf8(this.#target, this.#at, text);
  }

  /** A text that is likely to come again: from then on it takes a byte or two. */
  repeated(text: string): void {
    const place = this.#known.get(text);
    if (place !== undefined) return this.number(place + 1);
    this.#known.set(text, this.#known.size);
    this.number(0);
    this.text(text);
  }

  block(bytes: Uint8Array): void {
    this.number(bytes.length);
    this.raw(bytes);
  }

  /** Bytes whose number the reader knows. */
  raw(bytes: Uint8Array): void {
    this.#need(bytes.length);
    this.#target.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  /** Two digits a byte. */
  hex(text: string): void {
    this.#need(text.length / 2);
    for (let at = 0; at < text.length; at += 2) {
      this.#target[this.#at++] = (digitAt(text, at) << 4) | digitAt(text, at + 1);
    }
  }

  #need(count: number): void {
    const wanted = this.#at + count;
    if (wanted <= this.#target.length) return;
    const larger = new Uint8Array(Math.max(wanted, this.#target.length * 2));
    larger.set(this.#target.subarray(0, this.#at));
    this.#target = larger;
  }
}

/** The digits are `0` to `9` and `a` to `f`. */
export function digitAt(text: string, at: number): number {
  const code = text.charCodeAt(at);
  return code < 0x3a ? code - 0x30 : code - 0x57;
}
