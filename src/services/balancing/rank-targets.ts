// Decides which nodes get calls, with a panic threshold. If most nodes seem to fail, the fault is
// probably elsewhere, and the full load would overwhelm the rest. Every `up` node then gets calls.
import { isServing, isWell } from '../registry/fitness.ts';
import type { BalancerTarget } from './target.ts';

export interface RankRules {
  /** If a smaller fraction of the nodes is usable, all `up` nodes are used. */
  readonly panicThreshold: number;
  /** Preferred while at least that fraction of its own nodes is usable. */
  readonly zone: string | undefined;
}

/** Sets the rank of every target. */
export function rankTargets(targets: readonly BalancerTarget[], rules: RankRules): void {
  const { panicThreshold, zone } = rules;
  const serving = targets.filter(({ node, status }) => isServing(node, status));
  const fit = serving.filter(({ isEjected, status }) => isWell(status) && !isEjected);
  for (const target of targets) target.rank = 0;
  if (fit.length < panicThreshold * serving.length) {
    for (const target of serving) target.rank = 2;
    return;
  }
  const isNear = ({ node }: BalancerTarget) => zone !== undefined && node.zone === zone;
  const near = fit.filter(isNear);
  const hasEnough =
    near.length > 0 && near.length >= panicThreshold * serving.filter(isNear).length;
  for (const target of fit) target.rank = hasEnough && !isNear(target) ? 1 : 2;
}

/**
 * Returns a node's weight during its slow start. It ramps up from a tenth, so that cold caches and
 * connection pools do not face the full load.
 */
export function effectiveWeight(weight: number, upForMs: number, slowStartMs: number): number {
  return upForMs >= slowStartMs ? weight : weight * Math.max(0.1, upForMs / slowStartMs);
}
