// Measures keys through `coxswain/client` beside etcd's own Go client, each with three processes
// that fsync; and how soon many clients have a change. A round takes a few minutes.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { startServers } from './clients/start-servers.ts';
import type { WatchLoad } from './clients/watchers.ts';
import { etcdStarter, type StartKeyCluster } from './keys/key-clusters.ts';
import { clientPlan } from './keys/key-plans.ts';
import { callsTable, type KeyRow } from './keys/key-tables.ts';
import { type KeySystem, measureClusters } from './keys/measure-clusters.ts';
import { startScript } from './processes/contenders.ts';
import type { ProcessResult } from './processes/messages.ts';
import { findPeers, noPeers } from './processes/peers.ts';
import { ProcessGroup } from './processes/process-group.ts';
import { formatNumber } from './report/numbers.ts';
import { median } from './report/statistics.ts';
import type { Table } from './report/table.ts';

const CLIENT = new URL('./clients/client.ts', import.meta.url);
const WATCHERS = new URL('./clients/watchers.ts', import.meta.url);
const WINDOWS = 5;
const CALLERS = { title: 'clients: one client of', place: 'a process of their own' };

export const clients: Bench = {
  name: 'clients',
  async run(context: BenchContext): Promise<BenchReport> {
    const folder = mkdtempSync(join(tmpdir(), 'coxswain-clients-'));
    try {
      return await measureAll(context, folder);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  },
};

async function measureAll({ options, progress }: BenchContext, dir: string): Promise<BenchReport> {
  const { rounds, smoke } = options;
  const [keys = smoke ? 2000 : 20_000] = options.keys ?? [];
  const peers = smoke ? noPeers('a smoke run is without etcd') : await findPeers(dir);
  const systems: KeySystem[] = [['coxswain', startWithClient]];
  if (peers.etcdClient !== undefined) systems.push(['etcd', etcdStarter(peers.etcdClient)]);
  const rows = clientPlan(keys, smoke).map((step): KeyRow => ({ step, coxswain: [], etcd: [] }));
  const load: WatchLoad = smoke
    ? { clients: 10, changes: 1, settleMs: 0, windowMs: 0 }
    : { clients: 1000, changes: 9, settleMs: 700, windowMs: 0 };
  const windows = smoke ? 1 : WINDOWS;
  const watches: ProcessResult[] = [];
  for (let round = 1; round <= rounds; round++) {
    progress(`clients, round ${round}: sets and gets`);
    await measureClusters(rows, systems, dir, windows);
    systems.reverse();
    progress(`clients, round ${round}: watchers`);
    watches.push(await measureWatchers(load, mkdtempSync(join(dir, 'watchers'))));
  }
  const notes = [
    `warm rows: medians of all windows, also for p99 and max; windows a round: ${windows}`,
    ...peers.missing.socket,
  ];
  const tables = [callsTable(CALLERS, rows, notes), watchTable(load, watches)];
  return { tables, records: [...rows, ...watches] };
}

const startWithClient: StartKeyCluster = async (group, root) => {
  const client = startScript(group, CLIENT, await startServers(group, root));
  await client.ready();
  return { leader: client, follower: client };
};

async function measureWatchers(load: WatchLoad, root: string): Promise<ProcessResult> {
  const group = new ProcessGroup();
  try {
    const watchers = startScript(group, WATCHERS, await startServers(group, root));
    await watchers.ready();
    return await watchers.measure(load);
  } finally {
    await group.end();
  }
}

function watchTable({ clients }: WatchLoad, results: readonly ProcessResult[]): Table {
  const middle = (name: 'p50Ms' | 'maxMs') => formatNumber(median(results.map((one) => one[name])));
  return {
    title: 'clients: many watch one key, each over a connection of its own',
    columns: ['clients', 'p50 ms', 'max ms', 'at most'],
    rows: [[String(clients), middle('p50Ms'), middle('maxMs'), '250']],
    notes: ['from the call of set until the last client has the change; all are in one process'],
  };
}
