/**
 * Set reconciliation: finds the differences between two large sets, with traffic that depends only
 * on the number of differences. `ConsistencyChecker` from `coxswain/sync` uses it for anti-entropy.
 *
 * ```ts
 * import { RatelessSketch } from 'coxswain/reconcile';
 *
 * const local = new RatelessSketch({ seed: 7n });
 * const remote = new RatelessSketch({ seed: 7n });
 * remote.add(42n, 1n);
 * const difference = RatelessSketch.decode(local, remote.cells(0, 16));
 * if (difference.ok) console.log(difference.remoteOnly); // [ 42n ]
 * ```
 *
 * @module coxswain/reconcile
 */

export { CELL_BYTES } from './cells.ts';
export { KeyedHash } from './keyed-hash.ts';
export {
  RatelessSketch,
  type RatelessSketchOptions,
  type SketchDifference,
} from './rateless-sketch.ts';
export { SUMMARY_BYTES } from './summary.ts';
