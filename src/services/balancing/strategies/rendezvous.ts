// Rendezvous hashing (Thaler and Ravishankar 1998): every node has a score for a key, and the
// highest one gets the call. Keys are spread more evenly than on a ring, but each call looks at
// every node.

import { type BalancerTarget, isAvailable } from '../target.ts';
import { hashText, scramble } from './hash-text.ts';

export interface Rendezvous {
  readonly targets: readonly BalancerTarget[];
  /** The hash of each id. */
  readonly seeds: Uint32Array;
}

/** `targets` must be sorted by id: of two equal scores, the first one wins. */
export function createRendezvous(targets: readonly BalancerTarget[]): Rendezvous {
  return { targets, seeds: Uint32Array.from(targets, ({ node }) => hashText(node.id, 1)) };
}

/** Returns the available target with the highest score for the hash of a key. */
export function findHighest(
  { seeds, targets }: Rendezvous,
  hash: number,
  rank: 1 | 2,
  most: number,
  exclude?: ReadonlySet<string>,
): BalancerTarget | undefined {
  let best: BalancerTarget | undefined;
  let highest = 0;
  for (let at = 0; at < targets.length; at++) {
    const target = targets[at];
    const luck = (scramble(hash ^ (seeds[at] ?? 0)) + 0.5) / 2 ** 32;
    // `1 - luck` is a lower bound of `-log(luck)`, which spares most nodes the slow logarithm.
    if (target === undefined || target.weight <= highest * (1 - luck)) continue;
    if (!isAvailable(target, rank, most, exclude)) continue;
    // So a node with twice the weight has the highest score for twice as many keys.
    const score = -target.weight / Math.log(luck);
    if (score <= highest) continue;
    highest = score;
    best = target;
  }
  return best;
}
