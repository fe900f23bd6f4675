// Runs one probe with a deadline. A probe that hangs and ignores its signal can neither delay the
// result nor occupy a concurrency slot for ever.

import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { withDeadline } from '../../host/index.ts';
import type { NodeInfo } from '../registry/node-info.ts';
import type { ProbeResult } from './decide-status.ts';
import { readProbeResult } from './read-probe-result.ts';

/** The result of a probe for a node that works, but not well. */
export interface Degraded {
  readonly degraded: string;
}

/** A health probe. See `probe` in `HealthCheckerOptions` for what it may return or throw. */
export type Probe = (node: NodeInfo, signal: AbortSignal) => unknown;

export interface ProbeLimits {
  readonly timeoutMs: number;
  /** A slower node is degraded. */
  readonly latencyMs: number;
}

export async function probeOnce(
  clock: Clock,
  probe: Probe,
  node: NodeInfo,
  { latencyMs: maxMs, timeoutMs }: ProbeLimits,
): Promise<ProbeResult> {
  const atMs = clock.wallMs();
  const sinceMs = clock.now();
  const late = () => {
    const message = `the probe of '${node.id}' took longer than ${timeoutMs} ms`;
    return new CoxswainError('ERR_TIMEOUT', message, { retryable: true });
  };
  try {
    const reason = await withDeadline({ clock, ms: timeoutMs, late }, async (signal) =>
      readProbeResult(node.id, await probe(node, signal)),
    );
    const latencyMs = clock.now() - sinceMs;
    const slow = latencyMs > maxMs ? `it took ${Math.round(latencyMs)} ms to respond` : undefined;
    const degraded = reason ?? slow;
    const result = { atMs, latencyMs, isHealthy: true };
    return degraded === undefined ? result : { ...result, degraded };
  } catch (error) {
    return { atMs, latencyMs: clock.now() - sinceMs, isHealthy: false, error };
  }
}
