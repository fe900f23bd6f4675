// The digest of a state, by its values alone.
//
// The problem: a command stores a constant of its module. A member that has restored a snapshot
// holds a copy of that constant, and the original from then on. Its state is encoded to other bytes
// than that of its peers, although every value is equal.
//
// The rule: each object has a hash of its contents, and counts as that hash wherever it is met. In
// a cycle an object is met before its hash is known, and counts as its depth.
//
// A hash is two rounds of MurmurHash3 with different constants. It finds mistakes, not forgeries.
import { createHash } from 'node:crypto';

/** A longer text is hashed faster by the runtime. */
const SHORT_TEXT = 256;
const NOT_A_NUMBER = 0x7ff80000;

export class StateDigest {
  #low = 0;
  #high = 0;
  /** Two words for each object, by its number. */
  #hashes = new Int32Array(64);
  /** For each object that has begun: its number, and the two words of the object around it. */
  readonly #outer: number[] = [];
  readonly #double = new DataView(new ArrayBuffer(8));

  get low(): number {
    return this.#low;
  }

  get high(): number {
    return this.#high;
  }

  reset(): void {
    this.#low = 0;
    this.#high = 0;
    if (this.#outer.length > 0) this.#outer.length = 0;
  }

  toString(): string {
    return [this.#high, this.#low].map((word) => (word >>> 0).toString(16)).join('-');
  }

  word(word: number): void {
    const low = this.#low ^ Math.imul(rotated(Math.imul(word, 0xcc9e2d51), 15), 0x1b873593);
    const high = this.#high ^ Math.imul(rotated(Math.imul(word, 0x239b961b), 17), 0xab0e9789);
    this.#low = (Math.imul(rotated(low, 13), 5) + 0xe6546b64) | 0;
    this.#high = (Math.imul((rotated(high, 19) + low) | 0, 5) + 0x561ccd1b) | 0;
  }

  number(tag: number, value: number): void {
    this.#double.setFloat64(0, value);
    this.word(tag);
    // The bits of NaN differ between processors.
    this.word(Number.isNaN(value) ? NOT_A_NUMBER : this.#double.getInt32(0));
    this.word(Number.isNaN(value) ? 0 : this.#double.getInt32(4));
  }

  text(tag: number, value: string): void {
    this.word(tag);
    this.word(value.length);
    if (value.length > SHORT_TEXT) return this.bytes(value);
    for (let at = 0; at < value.length; at += 2) {
      const next = at + 1 < value.length ? value.charCodeAt(at + 1) : 0;
      this.word(value.charCodeAt(at) | (next << 16));
    }
  }

  bytes(value: Uint8Array | string): void {
    const hash = createHash('sha256').update(value).digest();
    this.word(hash.readInt32BE(0));
    this.word(hash.readInt32BE(4));
  }

  /** What follows, up to `end`, is the contents of this object. Numbers count up from 0. */
  begin(object: number): void {
    if (2 * object === this.#hashes.length) {
      const larger = new Int32Array(2 * this.#hashes.length);
      larger.set(this.#hashes);
      this.#hashes = larger;
    }
    this.#hashes[2 * object] = this.#outer.push(object, this.#low, this.#high);
    this.#hashes[2 * object + 1] = 0;
    this.#low = 0;
    this.#high = 0;
  }

  end(): void {
    const outer = this.#outer;
    const object = outer[outer.length - 3] as number;
    this.#hashes[2 * object] = this.#low;
    this.#hashes[2 * object + 1] = this.#high;
    this.#high = outer.pop() as number;
    this.#low = outer.pop() as number;
    outer.pop();
    this.known(object);
  }

  known(object: number): void {
    this.word(this.#hashes[2 * object] as number);
    this.word(this.#hashes[2 * object + 1] as number);
  }
}

function rotated(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}
