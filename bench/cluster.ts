// Measures three processes on loopback TCP, with every command durable on a majority. It compares
// coxswain with hashicorp/raft, where commands come from the leader's process, and with etcd, where
// they come over a socket. Only one cluster runs at a time: others would take processor time and
// memory even while nobody uses them. Each round measures them in the opposite order of the one
// before.
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { type ClusterRow, type ClusterSetting, clusterTable } from './cluster-table.ts';
import { ClusterRunner } from './processes/cluster-runner.ts';
import { type Contender, ceiling, coxswain } from './processes/contenders.ts';
import { findPeers, noPeers } from './processes/peers.ts';

const DOORS = ['leader', 'socket'] as const;
/** Storage and payload. A smoke run has each of them once. */
const SMOKE_KINDS = [
  ['file', 'bytes'],
  ['level', 'objects'],
] as const;
const KINDS = [
  ['file', 'bytes'],
  ['file', 'objects'],
  ['level', 'bytes'],
  ['level', 'objects'],
] as const;
const IN_FLIGHT = [1, 64, 256, 1024, 4096];
const WINDOWS = 3;
/** With more clients than this, the slowest take half a second for an answer. */
const FEW_CLIENTS = 1024;
/** On a busy machine, a leader may lose its leadership. */
const MAX_TRIES = 3;

export const cluster: Bench = {
  name: 'cluster',
  async run(context: BenchContext): Promise<BenchReport> {
    const runner = new ClusterRunner(context.options.smoke ? 10 : 5000);
    const stop = () => void runner.close();
    process.once('SIGINT', stop).once('SIGTERM', stop);
    try {
      return await measureAll(context, runner);
    } finally {
      process.off('SIGINT', stop).off('SIGTERM', stop);
      await runner.close();
    }
  },
};

async function measureAll(context: BenchContext, runner: ClusterRunner): Promise<BenchReport> {
  const { options, progress } = context;
  progress('cluster: builds the programs to compare with');
  const peers = options.smoke
    ? noPeers('a smoke run is without hashicorp/raft and etcd')
    : await findPeers(runner.folder);
  const contenders = [
    ...DOORS.flatMap((door) =>
      (options.smoke ? SMOKE_KINDS : KINDS).map(([storage, payload]) =>
        coxswain(door, storage, payload),
      ),
    ),
    ...peers.contenders,
    ceiling,
  ];
  const rows = contenders.flatMap((contender) => createRows(contender, options.smoke));
  for (let round = 0; round < options.rounds; round++) {
    for (const door of DOORS) {
      progress(`cluster, round ${round + 1}: commands by ${door}`);
      const compared = contenders.filter((contender) => contender.door === door);
      for (const contender of round % 2 === 0 ? compared : compared.reverse()) {
        const own = rows.filter((row) => row.contender === contender);
        await measureAlone(own, runner, options.smoke ? 1 : WINDOWS);
      }
    }
  }
  const setting: ClusterSetting = { isOnDisk: runner.isOnDisk, missing: peers.missing };
  return { tables: DOORS.map((door) => clusterTable(door, rows, setting)), records: rows };
}

function createRows(contender: Contender, smoke: boolean): readonly ClusterRow[] {
  return IN_FLIGHT.map((clients) => {
    const settleMs = clients > FEW_CLIENTS ? 600 : 200;
    const times = smoke ? { settleMs: 5, windowMs: 20 } : { settleMs, windowMs: 500 };
    return { contender, load: { clients, ...times }, results: [], failures: [] };
  });
}

/** Measures one cluster, which then ends. */
async function measureAlone(
  rows: readonly ClusterRow[],
  runner: ClusterRunner,
  windows: number,
): Promise<void> {
  for (const row of rows) {
    await retry(row, () => runner.start(row.contender));
    for (let window = 0; window < windows; window++) {
      row.results.push(await retry(row, () => runner.measure(row.contender, row.load)));
    }
  }
  await runner.endAll();
}

async function retry<T>({ failures }: ClusterRow, work: () => Promise<T>): Promise<T> {
  for (let left = MAX_TRIES; ; left--) {
    try {
      return await work();
    } catch (error) {
      if (left === 1) throw error;
      failures.push(error instanceof Error ? error.message : String(error));
    }
  }
}
