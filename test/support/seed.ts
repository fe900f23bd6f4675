// The seed of all tests that choose none themselves. It is fixed, so that a commit gives the same
// result every time. `npm run tool -- search` draws a fresh one, and `TEST_SEED=N` repeats such a
// run.
import { createPrng, nextFloat } from '../../src/lib/prng.ts';

export const TEST_SEED: number = Number(process.env['TEST_SEED'] ?? 1);

/** Returns a replacement for `Math.random` that depends only on the seed. */
export function seededRandom(): () => number {
  const prng = createPrng(TEST_SEED);
  return () => nextFloat(prng);
}
