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

  multiply(aLow: number, aHigh: number, bLow: number, bHigh: number): this {
    let low = 0;
    let high = 0;
    for (let bit = 0; bit < 64; bit++) {
      // A branch on these random bits would be mispredicted half of the time.
      const mask = ((bit < 32 ? bHigh : bLow) << bit) >> 31;
      const carry = (high >> 31) & MODULUS;
      high = ((high << 1) | (low >>> 31)) ^ (aHigh & mask);
      low = (low << 1) ^ carry ^ (aLow & mask);
    }
    this.low = low;
    this.high = high;
    return this;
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
