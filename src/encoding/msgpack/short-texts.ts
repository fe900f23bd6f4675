// Decodes texts of up to eight bytes. The names of types, machines and commands are in every entry.
// A string that was read before keeps its hash, so each `Map` that is asked for it saves that work.
import type { Buffer } from 'node:buffer';

const SLOT_BITS = 8;
const fromUnits = String.fromCharCode;

export class ShortTexts {
  readonly #texts: string[] = new Array<string>(1 << SLOT_BITS).fill('');
  /** The bytes of each text, in two words. */
  readonly #words = new Int32Array(2 << SLOT_BITS);

  /** The UTF-8 text at [from, end), which has one to eight bytes. */
  read(source: Buffer, from: number, end: number): string {
    let low = 0;
    let high = 0;
    for (let at = from; at < end; at++) {
      high = (high << 8) | (low >>> 24);
      low = (low << 8) | (source[at] ?? 0);
    }
    if (((low | high) & 0x8080_8080) !== 0) return source.toString(undefined, from, end);
    const slot = Math.imul(low ^ Math.imul(high, 31), 0x9e37_79b1) >>> (32 - SLOT_BITS);
    const words = this.#words;
    const known = this.#texts[slot] as string;
    const hasWords = words[2 * slot] === low && words[2 * slot + 1] === high;
    // Zeros at the start of a text leave no trace in its words.
    if (hasWords && known.length === end - from) return known;
    const text = asciiText(source, from, end - from);
    words[2 * slot] = low;
    words[2 * slot + 1] = high;
    this.#texts[slot] = text;
    return text;
  }
}

/** One to eight bytes of ASCII. One call with all of them makes one string, not one for each. */
export function asciiText(source: Buffer, at: number, bytes: number): string {
  const a = source[at] ?? 0;
  if (bytes === 1) return fromUnits(a);
  const b = source[at + 1] ?? 0;
  if (bytes === 2) return fromUnits(a, b);
  const c = source[at + 2] ?? 0;
  if (bytes === 3) return fromUnits(a, b, c);
  const d = source[at + 3] ?? 0;
  if (bytes === 4) return fromUnits(a, b, c, d);
  const e = source[at + 4] ?? 0;
  if (bytes === 5) return fromUnits(a, b, c, d, e);
  const f = source[at + 5] ?? 0;
  if (bytes === 6) return fromUnits(a, b, c, d, e, f);
  const g = source[at + 6] ?? 0;
  if (bytes === 7) return fromUnits(a, b, c, d, e, f, g);
  return fromUnits(a, b, c, d, e, f, g, source[at + 7] ?? 0);
}
