// Multiplies and divides in GF(2^64), modulo x^64 + x^4 + x^3 + x + 1. Addition in this field is
// XOR, which is how cells add up. Each number is passed as two signed halves, because a bigint
// would be allocated at every step.

/** The modulus without its highest term. */
const MODULUS = 0x1b;
/** The modulus shifted right by one bit, which is the inverse of x. */
const HALF_LOW = MODULUS >> 1;
const HALF_HIGH = 1 << 31;

/** Holds the result of the last operation. */
export class Field {
  low = 0;
  high = 0;
  /** The halves of 0·a, 1·a and so on, up to 15·a. */
  readonly #multiples = new Int32Array(32);

  /** Takes four bits of b at a time, and looks up their product with a. */
  multiply(aLow: number, aHigh: number, bLow: number, bHigh: number): this {
    const multiples = this.#multiplesOf(aLow, aHigh);
    let low = 0;
    let high = 0;
    for (let bit = 0; bit < 64; bit += 4) {
      const at = 2 * (((bit < 32 ? bHigh : bLow) << bit) >>> 28);
      const top = high >>> 28;
      // The bits that are shifted out, times the modulus.
      const carry = top ^ (top << 1) ^ (top << 3) ^ (top << 4);
      high = ((high << 4) | (low >>> 28)) ^ (multiples[at + 1] ?? 0);
      low = (low << 4) ^ carry ^ (multiples[at] ?? 0);
    }
    this.low = low;
    this.high = high;
    return this;
  }

  /** An element multiplies its weight twice, so the multiples of the last number are kept. */
  #multiplesOf(aLow: number, aHigh: number): Int32Array {
    const multiples = this.#multiples;
    if (multiples[2] === aLow && multiples[3] === aHigh) return multiples;
    for (let factor = 0; factor < 8; factor++) {
      const low = multiples[2 * factor] ?? 0;
      const high = multiples[2 * factor + 1] ?? 0;
      const twiceLow = (low << 1) ^ ((high >> 31) & MODULUS);
      const twiceHigh = (high << 1) | (low >>> 31);
      multiples[4 * factor] = twiceLow;
      multiples[4 * factor + 1] = twiceHigh;
      multiples[4 * factor + 2] = twiceLow ^ aLow;
      multiples[4 * factor + 3] = twiceHigh ^ aHigh;
    }
    return multiples;
  }

  /**
   * Divides a by b with the binary form of Euclid's algorithm. It keeps b·p = a·u and b·q = a·v
   * while u and v shrink, so q is the quotient once v is 1. The result for b = 0 is 0.
   */
  divide(aLow: number, aHigh: number, bLow: number, bHigh: number): this {
    let uLow = bLow;
    let uHigh = bHigh;
    let pLow = aLow;
    let pHigh = aHigh;
    // v is always odd, and is kept without its lowest bit, so that the modulus fits into 64 bits.
    let vLow = HALF_LOW;
    let vHigh = HALF_HIGH;
    let qLow = 0;
    let qHigh = 0;
    while ((uLow | uHigh) !== 0) {
      const odd = -(uLow & 1);
      uLow = (uLow >>> 1) | (uHigh << 31);
      uHigh >>>= 1;
      const isLess = uHigh === vHigh ? uLow >>> 0 < vLow >>> 0 : uHigh < vHigh >>> 0;
      const swap = odd & -Number(isLess);
      uLow ^= vLow & odd;
      uHigh ^= vHigh & odd;
      pLow ^= qLow & odd;
      pHigh ^= qHigh & odd;
      vLow ^= uLow & swap;
      vHigh ^= uHigh & swap;
      qLow ^= pLow & swap;
      qHigh ^= pHigh & swap;
      const carry = -(pLow & 1);
      pLow = ((pLow >>> 1) | (pHigh << 31)) ^ (carry & HALF_LOW);
      pHigh = (pHigh >>> 1) ^ (carry & HALF_HIGH);
    }
    this.low = qLow;
    this.high = qHigh;
    return this;
  }
}
