// Measures how long nobody can write after a leader was killed, beside etcd with the same timeouts.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { FailoverCluster } from './failover/failover-cluster.ts';
import { coxswain, etcd, type FailoverSystem, type Timing } from './failover/systems.ts';
import { foldersIn } from './processes/contenders.ts';
import { whyNoEtcd } from './processes/peers.ts';
import { formatNumber } from './report/numbers.ts';
import { percentile } from './report/statistics.ts';
import type { Table } from './report/table.ts';

interface Row {
  readonly system: FailoverSystem;
  readonly results: number[];
}

const KILLS_A_ROUND = 40;
const REST_MS = 1000;
/** The defaults of both, and the shortest that etcd takes for elections after 150 ms. */
const DEFAULTS: Timing = { heartbeatMs: 100, electionMs: 1000 };
const SHORT: Timing = { heartbeatMs: 30, electionMs: 150 };

export const failover: Bench = {
  name: 'failover',
  async run(context: BenchContext): Promise<BenchReport> {
    const { smoke } = context.options;
    const missing = smoke ? 'this is a smoke run' : await whyNoEtcd();
    const rows = (smoke ? [SHORT] : [DEFAULTS, SHORT]).flatMap((timing): Row[] => [
      { system: coxswain('file', timing), results: [] },
      ...(missing === undefined ? [{ system: etcd(timing), results: [] }] : []),
    ]);
    const root = mkdtempSync(join(tmpdir(), 'coxswain-failover-'));
    const clusters: FailoverCluster[] = [];
    const stop = () => void Promise.all(clusters.map((cluster) => cluster.end()));
    process.once('SIGINT', stop).once('SIGTERM', stop);
    try {
      for (const [at, { system }] of rows.entries()) {
        const folder = join(root, String(at));
        mkdirSync(folder);
        const restMs = smoke ? 0 : REST_MS;
        clusters.push(await FailoverCluster.start(system, foldersIn(folder), restMs));
      }
      await killInTurn(context, rows, clusters);
    } finally {
      process.off('SIGINT', stop).off('SIGTERM', stop);
      await Promise.all(clusters.map((cluster) => cluster.end()));
      rmSync(root, { recursive: true, force: true });
    }
    return { tables: [tableOf(rows, missing)], records: rows };
  },
};

/** A slow minute of the machine slows down all systems. */
async function killInTurn(
  { options, progress }: BenchContext,
  rows: readonly Row[],
  clusters: readonly FailoverCluster[],
): Promise<void> {
  const kills = options.smoke ? 1 : KILLS_A_ROUND * options.rounds;
  for (let kill = 0; kill < kills; kill++) {
    progress(`failover: leader ${kill + 1} of ${kills}`);
    for (const [at, cluster] of clusters.entries()) {
      rows[at]?.results.push(await cluster.killLeader());
    }
  }
}

function tableOf(rows: readonly Row[], missing: string | undefined): Table {
  return {
    title: 'failover: from the SIGKILL of the leader to the next commit that a client sees',
    columns: [
      'cluster',
      'heartbeat ms',
      'election ms',
      'leaders killed',
      'p50 ms',
      'p99 ms',
      'max ms',
    ],
    rows: rows.map(({ results, system: { name, timing } }) => [
      name,
      String(timing.heartbeatMs),
      `${timing.electionMs} to ${2 * timing.electionMs}`,
      String(results.length),
      ...[0.5, 0.99, 1].map((share) => formatNumber(percentile(results, share))),
    ]),
    notes: [
      '3 processes on disk. The client sends a command every 10 ms by HTTP, to one surviving',
      'member after the other, and the first answer counts',
      ...(missing === undefined ? [] : [`without etcd: ${missing}`]),
    ],
  };
}
