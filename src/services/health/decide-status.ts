// Derives a node's health status from its latest probes. Only consecutive results count: with
// totals, a recovered node would stay failed until its old failures had aged out.
import type { HealthStatus } from '../registry/node-info.ts';

/** The result of one health probe. */
export interface ProbeResult {
  /** When the probe began, in ms since 1970. */
  readonly atMs: number;
  readonly latencyMs: number;
  readonly isHealthy: boolean;
  /** Why the node is degraded: the probe's reason, or that it was too slow. */
  readonly degraded?: string;
  /** The error that a failed probe threw, or ERR_TIMEOUT. */
  readonly error?: unknown;
}

export interface StatusThresholds {
  /** The number of failures in a row after which a node is `failed`. */
  readonly failureThreshold: number;
  /** The number of successes in a row after which it is `healthy` or `degraded`. */
  readonly successThreshold: number;
  /** A node is degraded while a larger fraction of its last probes failed. */
  readonly errorRate: number;
}

/** `results` is ordered oldest first. Until a threshold is reached, the status stays the same. */
export function decideStatus(
  status: HealthStatus,
  results: readonly ProbeResult[],
  { errorRate, failureThreshold, successThreshold }: StatusThresholds,
): HealthStatus {
  const failures = inARow(results, ({ isHealthy }) => !isHealthy);
  if (failures >= failureThreshold) return 'failed';
  if (failures > 0 || inARow(results, ({ isHealthy }) => isHealthy) < successThreshold) {
    return status;
  }
  const failed = results.filter(({ isHealthy }) => !isHealthy).length;
  if (failed > errorRate * results.length) return 'degraded';
  if (inARow(results, isPoor) >= successThreshold) return 'degraded';
  if (inARow(results, (result) => !isPoor(result)) >= successThreshold) return 'healthy';
  return status === 'healthy' ? 'healthy' : 'degraded';
}

function isPoor({ degraded }: ProbeResult): boolean {
  return degraded !== undefined;
}

/** Counts the latest consecutive results that match. */
function inARow(results: readonly ProbeResult[], is: (result: ProbeResult) => boolean): number {
  const last = results.findLastIndex((result) => !is(result));
  return results.length - 1 - last;
}
