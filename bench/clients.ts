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
import type { WatchLoad } from './clients/time-changes.ts';
import { compileScript } from './processes/compile-script.ts';
import { startScript } from './processes/contenders.ts';
import type { ProcessResult } from './processes/messages.ts';
import { ProcessGroup } from './processes/process-group.ts';
import { formatNumber, formatRatio } from './report/numbers.ts';
import { median, medianRatio } from './report/statistics.ts';
import type { Table } from './report/table.ts';
import { hookFor } from './rows/row-runner.ts';

const CLIENT = new URL('./clients/client.ts', import.meta.url);
const WATCHERS = new URL('./clients/watchers.ts', import.meta.url);
const LIVE_READERS = new URL('./clients/live-readers.ts', import.meta.url);
/** A change may take this many times as long to reach all readers as in the other build. */
const MAX_LIVE_RATIO = 1.1;

interface BuildResults {
  readonly checkout: string;
  readonly results: ProcessResult[];
}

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
  const checkouts = [process.cwd(), options.checkout ?? []].flat();
  const builds = checkouts.map((checkout): BuildResults => ({ checkout, results: [] }));
  for (let round = 1; round <= rounds; round++) {
    if ([...rows].some((row) => row !== 'watchers' && row !== 'live')) {
      progress(`clients, round ${round}: ${order.map(({ name }) => name).join(', ')}`);
      samples.push(await measureRound(order, plan));
      order.push(...order.splice(0, 1));
    }
    if (rows.has('watchers')) {
      progress(`clients, round ${round}: watchers`);
      watches.push(await measureWatchers(WATCHERS, load, dir));
    }
    if (!rows.has('live')) continue;
    for (const { checkout, results } of round % 2 === 1 ? builds : builds.toReversed()) {
      progress(`clients, round ${round}: live, in ${checkout}`);
      // Heartbeats make single times vary, so this row needs more of them.
      const more = { ...load, changes: 3 * load.changes };
      results.push(await measureWatchers(LIVE_READERS, more, dir, ['--import', hookFor(checkout)]));
    }
  }
  const names = stores.map(({ name }) => name);
  const notes = [`all data was in ${tmpdir()}; set TMPDIR to use another disk`, ...missing];
  const tables = storeTables(names, samples, notes);
  if (watches.length > 0) tables.push(watchTable(load, watches));
  if (rows.has('live')) tables.push(liveTable(load, builds));
  return { tables, records: [...samples, ...watches, ...(rows.has('live') ? builds : [])] };
}

async function measureWatchers(
  script: URL,
  load: WatchLoad,
  dir: string,
  nodeFlags: readonly string[] = [],
): Promise<ProcessResult> {
  const group = new ProcessGroup();
  try {
    const urls = await startServers(group, mkdtempSync(join(dir, 'watchers')), nodeFlags);
    const watchers = startScript(group, script, urls, nodeFlags);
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

function liveTable({ clients }: WatchLoad, builds: readonly BuildResults[]): Table {
  const [own = [], other = []] = builds.map(({ results }) => results.map(({ p50Ms }) => p50Ms));
  const rows = builds.map(({ checkout, results }, at) => [
    at === 0 ? 'this build' : checkout,
    String(clients),
    String(Math.min(...results.map(({ answered }) => answered))),
    formatNumber(median(results.map(({ p50Ms }) => p50Ms))),
    formatNumber(median(results.map(({ maxMs }) => maxMs))),
    at === 0 ? formatRatio(medianRatio(own, other)) : '',
  ]);
  return {
    title: 'clients: many workers follow one namespace with live',
    columns: ['build', 'readers', 'listed', 'p50 ms', 'max ms', '× there'],
    rows,
    notes: [
      'from the call of set until the last reader has the change; all are in one process',
      `to reach: all are listed, and p50 is at most ${MAX_LIVE_RATIO} × that of --checkout`,
    ],
  };
}
