// One chooser for each balancing strategy. It receives the nodes whenever they change, and
// precomputes what makes each selection cheap.
import { nextFloat, type Prng } from '../../../lib/prng.ts';
import type { BalancerTarget } from '../target.ts';
import { createHashRing, findOnRing, reuseHashRing } from './hash-ring.ts';
import { chooseOfTwo, createAliasTable } from './least-conn.ts';
import { createRendezvous, findHighest } from './rendezvous.ts';
import { createWeightedRound, nextInRound } from './weighted-round.ts';

/**
 * A load balancing strategy.
 *
 * - `leastConn`: of two random nodes, the one with fewer calls in flight for its weight.
 * - `roundRobin`: each node in turn, regardless of weights.
 * - `weightedRoundRobin`: each node in turn, in proportion to its weight, without bursts.
 * - `consistentHash`: calls with the same key go to the same node. If a node leaves, only its own
 *   keys move.
 * - `rendezvous`: like `consistentHash`, with a more even spread, for fewer than 50 nodes.
 */
export type Strategy =
  'leastConn' | 'roundRobin' | 'weightedRoundRobin' | 'consistentHash' | 'rendezvous';

export interface Chooser {
  /** `targets` is sorted by id. It is a new list only if a node has changed. */
  prepare(targets: readonly BalancerTarget[]): void;
  /**
   * Returns undefined if no node is available. `hash` is the hash of the call's key. `most` bounds
   * a node's calls in flight per unit of weight.
   */
  choose(hash: number, most: number, exclude?: ReadonlySet<string>): BalancerTarget | undefined;
}

export function createChooser(strategy: Strategy, prng: Prng): Chooser {
  switch (strategy) {
    case 'leastConn':
      return new TurnChooser(prng, (pool) => {
        const table = createAliasTable(pool);
        return () => chooseOfTwo(table, pool, prng);
      });
    case 'roundRobin':
      return new TurnChooser(prng, (pool) => {
        // Clients that start together should not all begin with the same node.
        let at = Math.floor(nextFloat(prng) * pool.length);
        return () => {
          at = at + 1 < pool.length ? at + 1 : 0;
          return at;
        };
      });
    case 'weightedRoundRobin':
      return new TurnChooser(prng, (pool) => {
        const weights = pool.map(({ weight }) => weight);
        const round = createWeightedRound(weights, nextFloat(prng));
        return () => nextInRound(round);
      });
    case 'consistentHash': {
      let ring = createHashRing([]);
      return new KeyChooser((targets) => {
        ring = reuseHashRing(ring, targets);
        return findOnRing.bind(undefined, ring);
      });
    }
    case 'rendezvous':
      return new KeyChooser((targets) => findHighest.bind(undefined, createRendezvous(targets)));
  }
}

/** After skipping this many unavailable nodes, the remaining ones are compared directly. */
const MANY_TURNS = 8;

/** For strategies that do not use a key. */
class TurnChooser implements Chooser {
  readonly #prng: Prng;
  readonly #start: (pool: readonly BalancerTarget[]) => () => number;
  #targets: readonly BalancerTarget[] = [];
  #pool: readonly BalancerTarget[] = [];
  #next: () => number = () => 0;

  /** `start` returns a function that yields indexes into the pool. The pool is never empty then. */
  constructor(prng: Prng, start: (pool: readonly BalancerTarget[]) => () => number) {
    this.#prng = prng;
    this.#start = start;
  }

  prepare(targets: readonly BalancerTarget[]): void {
    this.#targets = targets;
    this.#pool = targets.filter(({ rank }) => rank === 2);
    this.#next = this.#start(this.#pool);
  }

  choose(_hash: number, _most: number, exclude?: ReadonlySet<string>): BalancerTarget | undefined {
    if (this.#pool.length === 0) return undefined;
    if (exclude === undefined || exclude.size === 0) return this.#pool[this.#next()];
    for (let turn = 0; turn < MANY_TURNS; turn++) {
      const target = this.#pool[this.#next()];
      if (target !== undefined && !exclude.has(target.node.id)) return target;
    }
    return this.#other(exclude);
  }

  #other(exclude: ReadonlySet<string>): BalancerTarget | undefined {
    const others = this.#targets.filter(({ node, rank }) => rank > 0 && !exclude.has(node.id));
    const near = others.filter(({ rank }) => rank === 2);
    const pool = near.length > 0 ? near : others;
    if (pool.length === 0) return undefined;
    return pool[chooseOfTwo(createAliasTable(pool), pool, this.#prng)];
  }
}

type FindTarget = (
  hash: number,
  rank: 1 | 2,
  most: number,
  exclude?: ReadonlySet<string>,
) => BalancerTarget | undefined;

/** For strategies that send all calls with the same key to the same node. */
class KeyChooser implements Chooser {
  readonly #start: (targets: readonly BalancerTarget[]) => FindTarget;
  #targets: readonly BalancerTarget[] = [];
  #find: FindTarget = () => undefined;

  constructor(start: (targets: readonly BalancerTarget[]) => FindTarget) {
    this.#start = start;
  }

  prepare(targets: readonly BalancerTarget[]): void {
    if (targets !== this.#targets) this.#find = this.#start(targets);
    this.#targets = targets;
  }

  choose(hash: number, most: number, exclude?: ReadonlySet<string>): BalancerTarget | undefined {
    return (
      this.#find(hash, 2, most, exclude) ??
      this.#find(hash, 1, most, exclude) ??
      this.#find(hash, 1, Number.POSITIVE_INFINITY, exclude)
    );
  }
}
