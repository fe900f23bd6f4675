// What a balancer remembers about one node: its calls, its failures, and whether it gets new calls.
import type { NodeInfo, NodeStatus } from '../registry/node-info.ts';

export interface Target {
  /** The latest description. Its incarnation never changes: a restarted node is another target. */
  node: NodeInfo;
  /** What the judge said when it was asked last. */
  status: NodeStatus;
  /** The calls under way. */
  active: number;
  /** The weight in force. It is smaller than the node's own during its slow start. */
  weight: number;
  /** 2: gets calls. 1: gets calls that no node with 2 can take. 0: gets none. */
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

export function createTarget(node: NodeInfo): Target {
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
 * Whether a node of this rank or a higher one can take one more call. A node that has `most`
 * calls for each weight of 1 takes no more.
 */
export function mayTake(
  target: Target,
  rank: 1 | 2,
  most: number,
  exclude: ReadonlySet<string> | undefined,
): boolean {
  if (target.rank < rank || target.active >= target.weight * most) return false;
  return exclude === undefined || !exclude.has(target.node.id);
}
