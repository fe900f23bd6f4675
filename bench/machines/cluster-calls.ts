// Measures calls of a defined machine through `openCluster`: three processes, each with a folder.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BenchContext } from '../bench.ts';
import { type Entrance, startMembers } from '../keys/key-clusters.ts';
import type { ProcessResult } from '../processes/messages.ts';
import { ProcessGroup } from '../processes/process-group.ts';
import { formatNumber } from '../report/numbers.ts';
import { median } from '../report/statistics.ts';
import type { Table } from '../report/table.ts';

interface CallsRow {
  readonly at: Entrance;
  readonly clients: number;
  /** One result for each round. */
  readonly results: (ProcessResult & { readonly cpuUs: number })[];
}

const MEMBER = new URL('./cluster-member.ts', import.meta.url);
const FIGURES = ['perSecond', 'p50Ms', 'p99Ms', 'cpuUs'] as const;

/** Each round has a new cluster. */
export async function measureClusterCalls(context: BenchContext): Promise<readonly CallsRow[]> {
  const { rounds, smoke } = context.options;
  const times = smoke ? { settleMs: 20, windowMs: 100 } : { settleMs: 2000, windowMs: 4000 };
  const rows = (['leader', 'follower'] as const).flatMap((at) =>
    [64, 1].map((clients): CallsRow => ({ at, clients, results: [] })),
  );
  for (let round = 1; round <= rounds; round++) {
    const group = new ProcessGroup();
    const folder = mkdtempSync(join(tmpdir(), 'coxswain-machines-'));
    try {
      const cluster = await startMembers(group, MEMBER, folder);
      for (const { at, clients, results } of rows) {
        context.progress(`machines, round ${round}: openCluster, ${clients} at the ${at}`);
        const beforeUs = group.cpuUs();
        const result = await cluster[at].measure({ clients, ...times });
        group.check();
        results.push({ ...result, cpuUs: (group.cpuUs() - beforeUs) / result.answered });
      }
    } finally {
      await group.end();
      rmSync(folder, { recursive: true, force: true });
    }
  }
  return rows;
}

export function clusterCallsTable(rows: readonly CallsRow[]): Table {
  return {
    title: 'machines: a payment through openCluster, on three processes with fsync',
    columns: ['at', 'in flight', 'calls/s', 'p50 ms', 'p99 ms', 'CPU µs'],
    rows: rows.map(({ at, clients, results }) => [
      at,
      String(clients),
      ...FIGURES.map((name) => formatNumber(median(results.map((result) => result[name])))),
    ]),
    notes: [
      "the callers are in a member's process, and all options have their defaults",
      'CPU µs is the processor time of all three processes for one call',
    ],
  };
}
