// What one seed does: the size of the cluster, and the faults during its release.
import { createPrng, nextFloat } from '../../../../../src/lib/prng.ts';

export interface ShopPlan {
  readonly seed: number;
  readonly size: number;
  /** True if every process is stopped as the guide says, and none is cut off. */
  readonly isOrderly: boolean;
  readonly faultsPerRelease: number;
}

export function drawPlan(seed: number): ShopPlan {
  const prng = createPrng(seed);
  const pick = <T>(items: readonly T[]) => items[Math.floor(nextFloat(prng) * items.length)] as T;
  return {
    seed,
    size: pick([1, 2, 3, 3, 3, 3, 3, 3, 3, 5]),
    isOrderly: nextFloat(prng) < 0.35,
    faultsPerRelease: pick([2, 4, 8]),
  };
}
