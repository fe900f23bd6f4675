// Measures what a Node.js program gets from three `coxswain serve`, beside NATS JetStream's
// key-value store and etcd, each through its own Node.js client; and how soon many clients have a
// change. A round of four stores takes about two minutes.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { measureRound, type Sample } from './clients/round.ts';
import { ROW_NAMES } from './clients/row-names.ts';
import { startServers } from './clients/start-servers.ts';
import { storeTables } from './clients/store-tables.ts';
import { findStores } from './clients/stores.ts';
import type { WatchLoad } from './clients/watchers.ts';
import { compileScript } from './processes/compile-script.ts';
import { startScript } from './processes/contenders.ts';
import type { ProcessResult } from './processes/messages.ts';
import { ProcessGroup } from './processes/process-group.ts';
import { formatNumber } from './report/numbers.ts';
import { median } from './report/statistics.ts';
import type { Table } from './report/table.ts';

const CLIENT = new URL('./clients/client.ts', import.meta.url);
const WATCHERS = new URL('./clients/watchers.ts', import.meta.url);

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
  const rows = new Set(options.rows ?? ROW_NAMES);
  const { missing, stores } = await findStores(options.checkout);
  const plan = { rows, keys, smoke, folder: dir, clientScript: await compileScript(CLIENT, dir) };
  const load: WatchLoad = smoke
    ? { clients: 10, changes: 1, settleMs: 0, windowMs: 0 }
    : { clients: 1000, changes: 9, settleMs: 700, windowMs: 0 };
  const order = [...stores];
  const samples: Sample[][] = [];
  const watches: ProcessResult[] = [];
  for (let round = 1; round <= rounds; round++) {
    if ([...rows].some((row) => row !== 'watchers')) {
      progress(`clients, round ${round}: ${order.map(({ name }) => name).join(', ')}`);
      samples.push(await measureRound(order, plan));
      order.push(...order.splice(0, 1));
    }
    if (rows.has('watchers')) {
      progress(`clients, round ${round}: watchers`);
      watches.push(await measureWatchers(load, mkdtempSync(join(dir, 'watchers'))));
    }
  }
  const names = stores.map(({ name }) => name);
  const notes = [`all data was in ${tmpdir()}; set TMPDIR to use another disk`, ...missing];
  const tables = storeTables(names, samples, notes);
  if (watches.length > 0) tables.push(watchTable(load, watches));
  return { tables, records: [...samples, ...watches] };
}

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
