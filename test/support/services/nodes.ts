// Nodes of a service, as a registry would list them.
import type { Judge, NodeInfo } from 'coxswain/services';

export function node(id: string, changes: Partial<NodeInfo> = {}): NodeInfo {
  return {
    service: 'stock',
    id,
    address: `http://${id}.test`,
    incarnation: 1,
    state: 'up',
    weight: 100,
    metadata: {},
    ...changes,
  };
}

/** Notes each change of a status, such as `a: unknown to healthy`. */
export function changesOf(judge: Judge): string[] {
  const changes: string[] = [];
  judge.on('status', ({ from, node: id, to }) => changes.push(`${id}: ${from} to ${to}`));
  return changes;
}
