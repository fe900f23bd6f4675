// The power of two choices: of two random nodes, the one with fewer calls for its weight wins. If
// every client chose the least loaded of all nodes, they would all choose the same one at once.
import { nextFloat, type Prng } from '../../../lib/prng.ts';

/** An alias table: draws an index in proportion to its weight, in constant time (Vose 1991). */
export interface AliasTable {
  /** For each index: the probability that it is kept. Otherwise `other` is drawn. */
  readonly stays: Float64Array;
  readonly other: Uint32Array;
}

export interface WeightedLoad {
  readonly active: number;
  readonly weight: number;
}

export function createAliasTable(items: readonly WeightedLoad[]): AliasTable {
  const count = items.length;
  const total = items.reduce((sum, { weight }) => sum + weight, 0);
  const stays = Float64Array.from(items, ({ weight }) => (weight * count) / total);
  const other = Uint32Array.from(items, (_, at) => at);
  const light: number[] = [];
  const heavy: number[] = [];
  for (const [at, share] of stays.entries()) (share < 1 ? light : heavy).push(at);
  for (let small = light.pop(); small !== undefined; small = light.pop()) {
    const large = heavy.at(-1);
    if (large === undefined) {
      // Only rounding can leave a light index without a partner.
      stays[small] = 1;
      continue;
    }
    other[small] = large;
    const left = (stays[large] ?? 0) - (1 - (stays[small] ?? 0));
    stays[large] = left;
    if (left >= 1) continue;
    heavy.pop();
    light.push(large);
  }
  return { stays, other };
}

function draw({ other, stays }: AliasTable, random: number): number {
  const scaled = random * stays.length;
  const at = Math.floor(scaled);
  return scaled - at < (stays[at] ?? 1) ? at : (other[at] ?? at);
}

/**
 * Returns an index into `items`, which must not be empty. The second node wins only if its load for
 * its weight, including this call, is at most the first node's current load. So idle nodes get
 * calls in proportion to their weights, and a small node does not win merely by being idle.
 */
export function chooseOfTwo(table: AliasTable, items: readonly WeightedLoad[], prng: Prng): number {
  const count = items.length;
  const first = draw(table, nextFloat(prng));
  if (count === 1) return first;
  const second = (first + 1 + Math.floor(nextFloat(prng) * (count - 1))) % count;
  const one = items[first];
  const two = items[second];
  if (one === undefined || two === undefined) return first;
  return (two.active + 1) * one.weight <= one.active * two.weight ? second : first;
}
