// Hashes a sequence of strings and numbers to 64 bits. It detects accidents, not attacks. A mixer
// is reusable, so hashing allocates nothing.

const HIGH = 0x9e3779b1;
const LOW = 0x5f356495;

/** The character codes of the hex digits. */
export const HEX_DIGITS: Uint8Array = /* @__PURE__ */ Uint8Array.from('0123456789abcdef', (digit) =>
  digit.charCodeAt(0),
);

export class Mixer {
  high = 0;
  low = 0;

  begin(kind: number): void {
    this.high = kind;
    this.low = ~kind;
  }

  /** Includes the length, so that ('ab', 'c') differs from ('a', 'bc'). */
  text(text: string | undefined): void {
    if (text === undefined) return this.#word(-1);
    let { high, low } = this;
    for (let at = 0; at < text.length; at++) {
      const unit = text.charCodeAt(at);
      high = Math.imul(high ^ unit, HIGH);
      low = Math.imul(low ^ unit, LOW);
    }
    this.high = Math.imul(((high ^ text.length) << 13) | ((high ^ text.length) >>> 19), HIGH);
    this.low = Math.imul(((low ^ text.length) << 15) | ((low ^ text.length) >>> 17), LOW);
  }

  /** Like `text`, for ASCII characters that are given as bytes. */
  ascii(bytes: Uint8Array, from: number, end: number): void {
    let { high, low } = this;
    for (let at = from; at < end; at++) {
      const unit = bytes[at] as number;
      high = Math.imul(high ^ unit, HIGH);
      low = Math.imul(low ^ unit, LOW);
    }
    this.high = high;
    this.low = low;
    this.#word(end - from);
  }

  /** Like `text`, for the 16 hex digits of eight bytes. */
  digits(bytes: Uint8Array, from: number): void {
    let { high, low } = this;
    for (let at = 0; at < 16; at++) {
      const byte = bytes[from + (at >> 1)] as number;
      const unit = HEX_DIGITS[at & 1 ? byte & 15 : byte >> 4] as number;
      high = Math.imul(high ^ unit, HIGH);
      low = Math.imul(low ^ unit, LOW);
    }
    this.high = high;
    this.low = low;
    this.#word(16);
  }

  /** Accepts whole numbers, negative ones too. */
  number(number: number): void {
    let { high, low } = this;
    // Like `#word`, for the low half and then the high one.
    for (let half = 0; half < 2; half++) {
      const word = half === 0 ? number | 0 : Math.floor(number / 0x1_0000_0000) | 0;
      high = Math.imul(((high ^ word) << 13) | ((high ^ word) >>> 19), HIGH);
      low = Math.imul(((low ^ word) << 15) | ((low ^ word) >>> 17), LOW);
    }
    this.high = high;
    this.low = low;
  }

  /**
   * An avalanche step: each input bit changes half of the output. Sums of hashes only differ
   * reliably if the hashes are evenly distributed.
   */
  end(): this {
    this.high = mix(this.high ^ (this.low >>> 15));
    this.low = mix(this.low ^ this.high);
    return this;
  }

  /**
   * Rotates the bits each time. Otherwise the highest bits of two words could cancel each other.
   */
  #word(word: number): void {
    const high = this.high ^ word;
    const low = this.low ^ word;
    this.high = Math.imul((high << 13) | (high >>> 19), HIGH);
    this.low = Math.imul((low << 15) | (low >>> 17), LOW);
  }
}

function mix(half: number): number {
  const mixed = Math.imul(half ^ (half >>> 16), 0x85ebca6b);
  const again = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return again ^ (again >>> 16);
}
