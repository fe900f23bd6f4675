// The first message of a comparison tells whether the sets are equal, and if not, how many cells to
// answer with. Asking for cells again and again would take a round trip each time, and sending many
// at once would cost the most where little differs.
import type { Cells } from './cells.ts';

/** The weight of the first cell, which is a digest of the set, and one bit each from 368 others. */
export const SUMMARY_BYTES = 54;
const DIGEST_BITS = 64;
const BITS = SUMMARY_BYTES * 8;
/** The search for an estimate ends when its bounds are this close. */
const PRECISION = 1.01;

export function summaryOf(cells: Cells): Uint8Array {
  return bitsOf(cells, sampledCells(cells.length));
}

/** Returns 0 for equal sets, 1 if one key differs, and otherwise roughly how many keys do. */
export function estimateOf(cells: Cells, theirs: Uint8Array): number {
  const sampled = sampledCells(cells.length);
  const differing = bitsOf(cells, sampled).map((byte, at) => byte ^ (theirs[at] ?? 0));
  if (differing.every((byte) => byte === 0)) return 0;
  // A single key has the same weight in all its cells, so only bits of that weight can differ.
  const isOne = differing.every((byte, at) => {
    return (byte & ~(differing[at % (DIGEST_BITS / 8)] ?? 0)) === 0;
  });
  if (isOne) return 1;
  const rates = sampled.map((at) => Math.log1p(2 / at));
  let least = 2;
  let most = Math.max(2, cells.length);
  while (most > least * PRECISION) {
    const middle = Math.sqrt(least * most);
    if (slopeAt(middle, rates, differing) > 0) least = middle;
    else most = middle;
  }
  return Math.round(most);
}

/**
 * The slope of the log-likelihood that `count` keys make these bits differ, and no others. A bit
 * can only differ if its cell has one of the keys, and then does so in half of all cases.
 */
function slopeAt(count: number, rates: readonly number[], differing: Uint8Array): number {
  let slope = 0;
  for (let bit = DIGEST_BITS; bit < BITS; bit++) {
    const rate = rates[bit] ?? 0;
    const empty = Math.exp(-rate * count);
    const differs = (((differing[bit >> 3] ?? 0) >> (bit & 7)) & 1) === 1;
    slope += (rate * empty) / (differs ? 1 - empty : -1 - empty);
  }
  return slope;
}

function bitsOf(cells: Cells, sampled: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(SUMMARY_BYTES);
  for (let bit = 0; bit < BITS; bit++) {
    const value = cells.weightBitAt(sampled[bit] ?? 0, bit % DIGEST_BITS);
    bytes[bit >> 3] = (bytes[bit >> 3] ?? 0) | (value << (bit & 7));
  }
  return bytes;
}

/**
 * The cell for each bit: all of the first cells, and then fewer and fewer, so that each order of
 * magnitude is seen by enough of them. Both sides must choose the same cells, so this avoids powers
 * and logarithms, which JavaScript engines round differently.
 */
function sampledCells(length: number): readonly number[] {
  const sampled = new Array<number>(DIGEST_BITS).fill(0);
  // With steps of at / density, the samples end near the last cell.
  const density = 530 / Math.max(1, 32 - Math.clz32(length - 1) - 5);
  for (let at = 1; sampled.length < BITS; at += Math.max(1, at / density)) {
    sampled.push(length === 1 ? 0 : 1 + (Math.floor(at - 1) % (length - 1)));
  }
  return sampled;
}
