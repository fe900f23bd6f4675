// One probe of a node, with a deadline. A probe that hangs and ignores its signal can neither keep
// the result from being known nor take a place for ever.

import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { withDeadline } from '../../host/index.ts';
import type { NodeInfo } from '../registry/node-info.ts';
import type { ProbeResult } from './decide-status.ts';
import { readAnswer } from './read-answer.ts';

/** What a probe returns for a node that works, but not well. */
export interface Degraded {
  readonly degraded: string;
}

/** Says how the node is, by what it returns or throws: see `probe` of `HealthCheckerOptions`. */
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
  const [atMs, sinceMs] = [clock.wallMs(), clock.now()];
  const late = () => {
    const message = `the probe of '${node.id}' took longer than ${timeoutMs} ms`;
    return new CoxswainError('ERR_TIMEOUT', message, { retryable: true });
  };
  try {
    const reason = await withDeadline({ clock, ms: timeoutMs, late }, async (signal) =>
      readAnswer(node.id, await probe(node, signal)),
    );
    const latencyMs = clock.now() - sinceMs;
    const slow = latencyMs > maxMs ? `it took ${Math.round(latencyMs)} ms to answer` : undefined;
    const degraded = reason ?? slow;
    const result = { atMs, latencyMs, isHealthy: true };
    return degraded === undefined ? result : { ...result, degraded };
  } catch (error) {
    return { atMs, latencyMs: clock.now() - sinceMs, isHealthy: false, error };
  }
}
