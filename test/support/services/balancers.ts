// What tests of the load balancer need: nodes, verdicts, and calls that are counted.
import type { HealthStatus, Judge, LoadBalancer, NodeInfo, SelectOptions } from 'coxswain/services';
import { node } from './nodes.ts';

export function nodesOf(...ids: readonly string[]): readonly NodeInfo[] {
  return ids.map((id) => node(id));
}

/** A judge whose verdicts are in a map. It tells nobody when they change. */
export function judgeOf(verdicts: ReadonlyMap<string, HealthStatus>): Judge {
  return { statusOf: ({ id }) => verdicts.get(id) ?? 'healthy', on: () => undefined };
}

/** Makes calls that end at once, and counts them by node. */
export function countCalls(
  balancer: LoadBalancer,
  calls: number,
  options?: SelectOptions,
): Readonly<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (let call = 0; call < calls; call++) {
    const { id } = finish(balancer, options);
    counts[id] = (counts[id] ?? 0) + 1;
  }
  return counts;
}

function finish(balancer: LoadBalancer, options?: SelectOptions): NodeInfo {
  const pick = balancer.selectNode(options);
  pick.done('ok');
  return pick.node;
}
