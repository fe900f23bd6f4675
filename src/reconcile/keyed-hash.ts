// HalfSipHash-1-3 with 64 bits of output (Aumasson and Bernstein, "SipHash: a fast short-input
// PRF"). For a hash without a key, everybody can find inputs with equal hashes. For this one, only
// somebody who knows the key can. It works on 32 bits at a time, which JavaScript does fast.
import { checkArgument } from '../lib/check-arguments.ts';
import { Halves } from './halves.ts';

/** Room for the words of most keys. Longer texts take more. */
const FIRST_WORDS = 64;
/** After the words: their length, and three rounds for each half of the hash. */
const LAST_ROUNDS = 7;

/**
 * Hashes texts and numbers to 64 bits: `hash.text('a').number(5).value()`. Somebody who does not
 * know the key cannot choose inputs that have equal hashes. It is too weak to protect secrets.
 */
export class KeyedHash {
  /** The two halves of the last hash, as signed numbers of 32 bits. */
  high = 0;
  low = 0;
  readonly #halves = new Halves();
  readonly #keyHigh: number;
  readonly #keyLow: number;
  #words = new Int32Array(FIRST_WORDS);
  #count = 0;

  /** The lower 64 bits of `key` count. Throws ERR_INVALID_OPTION. */
  constructor(key: bigint) {
    checkArgument('KeyedHash: key', key, {
      accepted: 'a bigint',
      accepts: (value) => typeof value === 'bigint',
    });
    this.#halves.whole = key;
    this.#keyHigh = this.#halves.high;
    this.#keyLow = this.#halves.low;
  }

  /** Its lower 32 bits count. */
  word(word: number): this {
    this.#makeRoom(1);
    this.#words[this.#count++] = word;
    return this;
  }

  /** A whole number from 0 to 2^53 - 1. */
  number(number: number): this {
    return this.word(number).word(Math.floor(number / 0x1_0000_0000));
  }

  /** Its length goes first, so that ('ab', 'c') differs from ('a', 'bc'). */
  text(text: string): this {
    const { length } = text;
    this.#makeRoom(1 + length);
    let units = 0;
    for (let at = 0; at < length; at++) units |= text.charCodeAt(at);
    // Most texts have units of 8 bits, so that four of them fit into a word.
    const bits = units < 0x100 ? 8 : 16;
    const words = this.#words;
    let count = this.#count;
    words[count++] = length * 32 + bits;
    let word = 0;
    let filled = 0;
    for (let at = 0; at < length; at++) {
      word |= text.charCodeAt(at) << filled;
      filled += bits;
      if (filled < 32) continue;
      words[count++] = word;
      word = 0;
      filled = 0;
    }
    if (filled > 0) words[count++] = word;
    this.#count = count;
    return this;
  }

  /** The hash of everything since the last one. */
  value(): bigint {
    const { high, low } = this.end();
    return this.#halves.join(low, high);
  }

  /** Like `value`, but sets `high` and `low`. */
  end(): this {
    this.#makeRoom(1);
    const words = this.#words;
    const count = this.#count;
    // The original takes the length in bytes, of which one byte counts.
    words[count] = count << 26;
    let v0 = this.#keyLow;
    let v1 = this.#keyHigh ^ 0xee;
    let v2 = this.#keyLow ^ 0x6c796765;
    let v3 = this.#keyHigh ^ 0x74656462;
    for (let at = 0; at < count + LAST_ROUNDS; at++) {
      const word = at > count ? 0 : (words[at] ?? 0);
      v3 ^= word;
      v0 = (v0 + v1) | 0;
      v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
      v0 = (v0 << 16) | (v0 >>> 16);
      v2 = (v2 + v3) | 0;
      v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
      v0 = (v0 + v3) | 0;
      v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
      v2 = (v2 + v1) | 0;
      v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
      v2 = (v2 << 16) | (v2 >>> 16);
      v0 ^= word;
      if (at === count) v2 ^= 0xee;
      if (at !== count + 3) continue;
      this.low = v1 ^ v3;
      v1 ^= 0xdd;
    }
    this.high = v1 ^ v3;
    this.#count = 0;
    return this;
  }

  #makeRoom(more: number): void {
    const before = this.#words;
    if (this.#count + more <= before.length) return;
    this.#words = new Int32Array(2 * (this.#count + more));
    this.#words.set(before);
  }
}
