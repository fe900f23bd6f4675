// Runs one seed of whole nodes on simulated disks, and returns a report.

import { loadChecksum } from '../../../../src/lib/checksum.ts';
import type { NodesPlan } from './plan.ts';
import type { BrokenRule, NodesLine } from './referee.ts';
import { Run } from './run.ts';

export interface NodesOptions {
  readonly plan: NodesPlan;
  /** Receives everything that happens. */
  readonly trace?: (line: NodesLine) => void;
}

export interface NodesReport {
  readonly plan: NodesPlan;
  readonly broken: BrokenRule | undefined;
  readonly simulatedMs: number;
  /** The number of commands with a known outcome, and of transactions that watchers received. */
  readonly settled: number;
  readonly events: number;
  /** How often each kind of line was in the trace. */
  readonly counts: ReadonlyMap<string, number>;
  /** A hash of the trace. It is equal for equal runs. */
  readonly hash: number;
}

export async function simulateNodes(options: NodesOptions): Promise<NodesReport> {
  const { plan, trace } = options;
  await loadChecksum();
  const counts = new Map<string, number>();
  let hash = 0x811c9dc5;
  const run = new Run(plan, (line) => {
    counts.set(line.what, (counts.get(line.what) ?? 0) + 1);
    for (const byte of Buffer.from(JSON.stringify(line))) {
      hash = Math.imul(hash ^ byte, 0x01000193) >>> 0;
    }
    trace?.(line);
  });
  await run.toTheEnd();
  const { clock, referee } = run.cluster;
  const { broken, settled } = referee;
  const simulatedMs = clock.now();
  const { events } = run.watchers;
  return { plan, broken, simulatedMs, settled, events, counts, hash };
}
