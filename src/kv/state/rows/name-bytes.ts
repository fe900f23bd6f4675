// The full name of a key, `namespace/key`, as bytes. Each UTF-16 code unit is encoded separately
// (CESU-8), so the bytes sort as JavaScript strings do. UTF-8 would not: it puts U+FF01 before an
// emoji, and strings put it after.
import { randomInt } from 'node:crypto';

/** The longest name that a row can hold. Valid names have at most 4,201 bytes. */
export const MAX_NAME_BYTES = 0x1fff;
/**
 * Differs between processes, so that colliding keys are hard to choose. No result depends on it.
 */
const SEED = randomInt(2 ** 31);
const SLASH = 0x2f;

/** A reusable buffer for one name, so that a lookup allocates nothing. */
export class NameBytes {
  /** A longer name is cut off. It is then still unequal to, and in order with, all stored ones. */
  readonly bytes: Uint8Array = new Uint8Array(MAX_NAME_BYTES + 4);
  readonly view: DataView = new DataView(this.bytes.buffer);
  length = 0;
  isAscii = true;
  hash = 0;
  /** The arguments of the last `setKey`. A write first looks its key up, and then stores it. */
  #namespace: string | undefined;
  #key = '';

  set(name: string): this {
    this.#begin(name);
    return this.#end();
  }

  /** Like `set`, without the joined string. */
  setKey(namespace: string, key: string): this {
    if (key === this.#key && namespace === this.#namespace) return this;
    this.#begin(namespace);
    this.bytes[this.length++] = SLASH;
    this.#append(key);
    this.#namespace = namespace;
    this.#key = key;
    return this.#end();
  }

  /** Like `set`, for a name that is already encoded. */
  setBytes(source: Uint8Array, from: number, length: number, isAscii: boolean): this {
    for (let at = 0; at < length; at++) this.bytes[at] = source[from + at] as number;
    this.#namespace = undefined;
    this.length = length;
    this.isAscii = isAscii;
    return this.#end();
  }

  /** Compares the name at `from` in `view` with this one. Negative if that one comes first. */
  compare(view: DataView, from: number, length: number): number {
    const own = this.view;
    const common = Math.min(length, this.length);
    let at = 0;
    // Neighbouring names share long prefixes.
    while (at + 4 <= common && view.getInt32(from + at, true) === own.getInt32(at, true)) at += 4;
    for (; at < common; at++) {
      const difference = view.getUint8(from + at) - own.getUint8(at);
      if (difference !== 0) return difference;
    }
    return length - this.length;
  }

  #begin(text: string): void {
    this.#namespace = undefined;
    this.length = 0;
    this.isAscii = true;
    this.#append(text);
  }

  #append(text: string): void {
    const { bytes } = this;
    let end = this.length;
    for (let at = 0; at < text.length && end <= MAX_NAME_BYTES; at++) {
      const unit = text.charCodeAt(at);
      if (unit < 0x80) {
        bytes[end++] = unit;
        continue;
      }
      this.isAscii = false;
      if (unit >= 0x800) bytes[end++] = 0xe0 | (unit >> 12);
      bytes[end++] = (unit >= 0x800 ? 0x80 : 0xc0) | ((unit >> 6) & 0x3f);
      bytes[end++] = 0x80 | (unit & 0x3f);
    }
    this.length = end;
  }

  /** FNV-1a, followed by an avalanche step. The hash has 30 bits, so V8 never boxes it. */
  #end(): this {
    const { bytes, length } = this;
    let hash = SEED;
    for (let at = 0; at < length; at++) hash = Math.imul(hash ^ (bytes[at] as number), 0x0100_0193);
    hash = Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b);
    this.hash = (hash ^ (hash >>> 13)) & 0x3fff_ffff;
    return this;
  }
}

/** Decodes a name that is not ASCII. */
export function decodeName(view: DataView, from: number, end: number): string {
  const units: number[] = [];
  for (let at = from; at < end;) {
    const first = view.getUint8(at++);
    let unit = first < 0x80 ? first : first & (first < 0xe0 ? 0x1f : 0x0f);
    if (first >= 0xe0) unit = (unit << 6) | (view.getUint8(at++) & 0x3f);
    if (first >= 0x80) unit = (unit << 6) | (view.getUint8(at++) & 0x3f);
    units.push(unit);
  }
  return String.fromCharCode(...units);
}
