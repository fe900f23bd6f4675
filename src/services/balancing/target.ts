// A balancer's state for one node: its calls in flight, its failures, and whether it gets new
// calls.
import type { HealthStatus, NodeInfo } from '../registry/node-info.ts';

export interface BalancerTarget {
  /** The latest description. The incarnation never changes: a restarted node is a new target. */
  node: NodeInfo;
  /** The judge's latest verdict. */
  status: HealthStatus;
  /** The number of calls in flight. */
  active: number;
  /** The effective weight. During a slow start it is below the node's own. */
  weight: number;
  /** 2: gets calls. 1: gets calls only if no node of rank 2 is available. 0: gets none. */
  rank: 0 | 1 | 2;
  /** When the node was first seen `up`. */
  upSinceMs: number | undefined;
  /** Failed calls since the last one that succeeded. */
  failures: number;
  /** When its last call failed; -Infinity if that call succeeded. */
  failedAtMs: number;
  /** How often it was ejected. */
  ejections: number;
  /** The duration of the last ejection, or 0. */
  ejectedForMs: number;
  /** When the last ejection ends or ended. */
  ejectedUntilMs: number;
  isEjected: boolean;
}

export function createTarget(node: NodeInfo): BalancerTarget {
  return {
    node,
    status: 'unknown',
    active: 0,
    weight: node.weight,
    rank: 0,
    upSinceMs: undefined,
    failures: 0,
    failedAtMs: Number.NEGATIVE_INFINITY,
    ejections: 0,
    ejectedForMs: 0,
    ejectedUntilMs: Number.NEGATIVE_INFINITY,
    isEjected: false,
  };
}

/**
 * Returns true if the node has at least this rank and can accept another call. `most` bounds its
 * calls in flight per unit of weight.
 */
export function isAvailable(
  target: BalancerTarget,
  rank: 1 | 2,
  most: number,
  exclude: ReadonlySet<string> | undefined,
): boolean {
  if (target.rank < rank || target.active >= target.weight * most) return false;
  return exclude === undefined || !exclude.has(target.node.id);
}
