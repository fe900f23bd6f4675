// A small, fast random generator with a seed (sfc32). Its whole state is four numbers, so it can be
// part of plain data, and be copied and replayed. Do not use it for secrets.

/** The state of a seeded pseudo-random number generator. */
export interface Prng {
  a: number;
  b: number;
  c: number;
  d: number;
}

/**
 * Creates a generator. `seed` may be any number; its lower 64 bits count. Generators with the same
 * seed are independent if their `stream` differs, a number of 32 bits.
 */
export function createPrng(seed: number, stream: number = 0): Prng {
  const low = seed >>> 0;
  const high = Math.floor(seed / 0x1_0000_0000) >>> 0;
  const b = scramble(high ^ stream ^ 0x9e3779b9);
  const prng = { a: scramble(low), b, c: scramble(low ^ high), d: 1 };
  for (let round = 0; round < 12; round++) nextUint32(prng);
  return prng;
}

/** The next whole number in [0, 2^32). */
export function nextUint32(prng: Prng): number {
  const sum = (((prng.a + prng.b) >>> 0) + prng.d) >>> 0;
  prng.d = (prng.d + 1) >>> 0;
  prng.a = (prng.b ^ (prng.b >>> 9)) >>> 0;
  prng.b = (prng.c + (prng.c << 3)) >>> 0;
  prng.c = (((prng.c << 21) | (prng.c >>> 11)) + sum) >>> 0;
  return sum;
}

/** The next number in [0, 1). */
export function nextFloat(prng: Prng): number {
  return nextUint32(prng) / 0x1_0000_0000;
}

/** The next whole number in [low, high). */
export function nextInteger(prng: Prng, low: number, high: number): number {
  return low + Math.floor(nextFloat(prng) * (high - low));
}

function scramble(word: number): number {
  let mixed = (word + 0x6d2b79f5) | 0;
  mixed = Math.imul(mixed ^ (mixed >>> 15), mixed | 1);
  mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
  return (mixed ^ (mixed >>> 14)) >>> 0;
}
