// Writes canonical JSON straight into bytes, without building a string first. It leaves anything
// unusual to `canonicalBytes`, which gives the same bytes, or the error for a value that JSON
// cannot hold.
import type { JsonValue } from '../../versions/index.ts';
import { canonicalBytes } from '../../versions/internal.ts';

const BUFFER_BYTES = 64 * 1024;
/** `Buffer.write` stops before a character that does not fit, which has up to four bytes. */
const MAX_BYTES = BUFFER_BYTES - 4;
const MAX_DEPTH = 32;
/** Native code is faster for longer strings, and for sorting more keys. */
const MAX_SHORT_STRING = 64;
const MAX_FEW_KEYS = 16;
/** A search is several times as fast as `JSON.stringify`. It also finds whole surrogate pairs. */
const NEEDS_ESCAPE = /[^ !#-[\]-\ud7ff\ue000-\uffff]/;
const [QUOTE, BACKSLASH, COMMA, COLON] = [0x22, 0x5c, 0x2c, 0x3a];
const [OPEN_LIST, CLOSE_LIST, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];

export class JsonWriter {
  readonly #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  /** Bytes beyond the end of the buffer are dropped, but counted. */
  #at = 0;
  #isWriting = false;

  write(value: JsonValue): Uint8Array {
    // A getter inside the value may call this writer again.
    if (this.#isWriting) return canonicalBytes(value);
    this.#isWriting = true;
    this.#at = 0;
    try {
      if (!this.#value(value, 0) || this.#at > MAX_BYTES) return canonicalBytes(value);
    } finally {
      this.#isWriting = false;
    }
    return new Uint8Array(this.#buffer.buffer.slice(0, this.#at));
  }

  /** Like the methods below, it returns false if it gives up. */
  #value(value: unknown, depth: number): boolean {
    if (this.#at > MAX_BYTES) return false;
    if (typeof value === 'string') return this.#string(value);
    if (value === null || typeof value === 'boolean' || Number.isFinite(value)) {
      const text = String(value);
      for (let at = 0; at < text.length; at++) this.#buffer[this.#at++] = text.charCodeAt(at);
      return true;
    }
    if (typeof value !== 'object' || depth === MAX_DEPTH) return false;
    if (Array.isArray(value)) return this.#list(value, depth + 1);
    if (Object.getPrototypeOf(value) !== Object.prototype) return false;
    return this.#fields(value as Record<string, unknown>, depth + 1);
  }

  #list(items: readonly unknown[], depth: number): boolean {
    this.#buffer[this.#at++] = OPEN_LIST;
    for (let at = 0; at < items.length; at++) {
      if (at > 0) this.#buffer[this.#at++] = COMMA;
      if (!this.#value(items[at], depth)) return false;
    }
    this.#buffer[this.#at++] = CLOSE_LIST;
    return true;
  }

  #fields(fields: Readonly<Record<string, unknown>>, depth: number): boolean {
    this.#buffer[this.#at++] = OPEN_OBJECT;
    const start = this.#at;
    for (const key of sortedKeys(fields)) {
      const value = fields[key];
      if (value === undefined) continue;
      if (this.#at > start) this.#buffer[this.#at++] = COMMA;
      if (!this.#string(key)) return false;
      this.#buffer[this.#at++] = COLON;
      if (!this.#value(value, depth)) return false;
    }
    this.#buffer[this.#at++] = CLOSE_OBJECT;
    return true;
  }

  #string(text: string): boolean {
    if (this.#at + text.length > MAX_BYTES) return false;
    if (text.length <= MAX_SHORT_STRING && this.#plainString(text)) return true;
    if (NEEDS_ESCAPE.test(text)) {
      this.#at += this.#buffer.write(JSON.stringify(text), this.#at);
      return true;
    }
    this.#buffer[this.#at++] = QUOTE;
    this.#at += this.#buffer.write(text, this.#at);
    this.#buffer[this.#at++] = QUOTE;
    return true;
  }

  /** Writes a string that is ASCII and needs no escapes. Returns false for any other one. */
  #plainString(text: string): boolean {
    const buffer = this.#buffer;
    let to = this.#at;
    buffer[to++] = QUOTE;
    for (let at = 0; at < text.length; at++) {
      const unit = text.charCodeAt(at);
      if (unit < 0x20 || unit >= 0x80 || unit === QUOTE || unit === BACKSLASH) return false;
      buffer[to++] = unit;
    }
    buffer[to++] = QUOTE;
    this.#at = to;
    return true;
  }
}

/** For a few keys, insertion sort is several times as fast as `sort`. */
function sortedKeys(fields: object): readonly string[] {
  const keys = Object.keys(fields);
  if (keys.length > MAX_FEW_KEYS) return keys.sort();
  for (let next = 1; next < keys.length; next++) {
    const key = keys[next] as string;
    let at = next;
    for (; at > 0 && (keys[at - 1] as string) > key; at--) keys[at] = keys[at - 1] as string;
    keys[at] = key;
  }
  return keys;
}
