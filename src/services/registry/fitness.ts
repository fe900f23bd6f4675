// Decides which nodes get new calls. A node's own state comes first: no health status can send a
// call to a node that is draining.
import type { HealthStatus, NodeInfo } from './node-info.ts';

/** True if the node wants new calls. */
export function isServing({ state }: NodeInfo, status: HealthStatus): boolean {
  return state === 'up' && status !== 'shuttingDown';
}

/** True for a node that is not known to be failing. */
export function isWell(status: HealthStatus): boolean {
  return status === 'unknown' || status === 'healthy' || status === 'degraded';
}
