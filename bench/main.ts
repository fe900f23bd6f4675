// npm run bench -- [NAME …] [OPTION …]: measures and prints tables. It never fails because of a
// time. `options.ts` has the options.
import { writeFileSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';
import { archive } from './archive.ts';
import type { Bench, BenchReport } from './bench.ts';
import { clients } from './clients.ts';
import { cluster } from './cluster.ts';
import { databases } from './databases.ts';
import { deletingDevice, devices, hubOfDevices, usedDevice } from './devices.ts';
import { starts, steps, walks } from './everyday.ts';
import { failover } from './failover.ts';
import { keys } from './keys.ts';
import { locks } from './locks.ts';
import { machines, migration, outbox, queries } from './machines.ts';
import { memory } from './memory.ts';
import { monitor } from './monitor.ts';
import { onDisk } from './on-disk.ts';
import { type BenchOptions, parseOptions, USAGE } from './options.ts';
import { overload } from './overload.ts';
import { pauses } from './pauses.ts';
import { reads } from './reads.ts';
import { reconcile } from './reconcile.ts';
import { registry } from './registry.ts';
import { formatTable } from './report/table.ts';
import { restart } from './restart.ts';
import { restore } from './restore.ts';
import { RowRunner } from './rows/row-runner.ts';
import { service } from './service.ts';
import { shared } from './shared.ts';
import { snapshots } from './snapshots.ts';
import { store } from './store.ts';
import { sync } from './sync.ts';
import { syncMirror } from './sync-mirror.ts';
import { syncSplits } from './sync-splits.ts';
import { transfers } from './transfers.ts';

const benches: readonly Bench[] = [
  keys,
  clients,
  memory,
  reads,
  snapshots,
  store,
  sync,
  reconcile,
  locks,
  registry,
  databases,
  monitor,
  machines,
  transfers,
  service,
  cluster,
  failover,
  overload,
  restart,
  shared,
];

async function main(): Promise<void> {
  const options = readOptions();
  const chosen = options === undefined ? undefined : chooseBenches(options.names);
  if (options === undefined || chosen === undefined) {
    console.error(`usage: ${USAGE}`);
    process.exitCode = 2;
    return;
  }
  const machine = describeMachine(options);
  console.log(`${Object.values(machine).join(' · ')}\n`);
  const reports: Record<string, BenchReport> = {};
  for (const bench of chosen) {
    const report = await runBench(bench, options);
    reports[bench.name] = report;
    for (const table of report.tables) {
      console.log(formatTable(table, process.stdout.isTTY === true));
    }
  }
  if (options.json !== undefined) {
    writeFileSync(options.json, `${JSON.stringify({ machine, options, reports }, null, 2)}\n`);
  }
}

async function runBench(bench: Bench, options: BenchOptions): Promise<BenchReport> {
  const runner = new RowRunner(options.smoke);
  try {
    return await bench.run({ options, runner, progress: showProgress });
  } finally {
    runner.close();
    showProgress('');
  }
}

function readOptions(): BenchOptions | undefined {
  try {
    return parseOptions(process.argv.slice(2));
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    return undefined;
  }
}

function chooseBenches(names: readonly string[]): readonly Bench[] | undefined {
  const all = [
    ...benches,
    archive,
    restore,
    outbox,
    queries,
    walks,
    starts,
    steps,
    migration,
    pauses,
    onDisk,
    syncMirror,
    syncSplits,
    devices,
    usedDevice,
    deletingDevice,
    hubOfDevices,
  ];
  const unknown = names.find((name) => !all.some((bench) => bench.name === name));
  if (unknown !== undefined) {
    console.error(`there is no bench '${unknown}'`);
    return undefined;
  }
  return names.length === 0 ? benches : all.filter(({ name }) => names.includes(name));
}

/** What one has to know to read the numbers. The library is measured as it is installed. */
function describeMachine({ rounds, smoke }: BenchOptions): Readonly<Record<string, string>> {
  const library = import.meta.resolve('coxswain');
  if (!library.endsWith('/dist/index.js')) throw new Error(`this would measure ${library}`);
  const [cpu] = cpus();
  return {
    node: `node ${process.version}`,
    cpu: `${cpus().length} × ${cpu?.model.trim() ?? 'unknown'}`,
    load: `load ${loadavg()[0]?.toFixed(1) ?? '?'} before`,
    library: 'coxswain as built in dist',
    rounds: smoke ? 'smoke: the numbers mean nothing' : `medians of ${rounds} rounds`,
  };
}

function showProgress(text: string): void {
  if (process.stderr.isTTY === true) process.stderr.write(`\r\u001b[K${text}`);
}

await main();
