// Measures what users run: KvClient on three processes with fsync, beside three of etcd with the
// same keys. Only one cluster runs at a time, and the two take turns to go first. A second table
// has the memory, snapshots and restores of one machine. A round takes about six minutes.
// With `--checkout`, a few of the loads are measured beside another build instead.
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { keyBuilds } from './keys/key-builds.ts';
import { etcdStarter, startCoxswain } from './keys/key-clusters.ts';
import { keyPlans } from './keys/key-plans.ts';
import { callsTable, type KeyRow, type KeyStateRow, stateTable } from './keys/key-tables.ts';
import { type KeySystem, measureClusters } from './keys/measure-cluster.ts';
import { findPeers, noPeers } from './processes/peers.ts';

const IMPORT_SCRIPT = `const startMs = performance.now();
await Promise.all(['', '/kv', '/file', '/tcp'].map((entry) => import('coxswain' + entry)));
console.log(performance.now() - startMs);`;

export const keys: Bench = {
  name: 'keys',
  async run(context: BenchContext): Promise<BenchReport> {
    const folder = mkdtempSync(join(tmpdir(), 'coxswain-keys-'));
    try {
      return await measureAll(context, folder);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  },
};

async function measureAll(context: BenchContext, folder: string): Promise<BenchReport> {
  const { options, progress, runner } = context;
  const { rounds, smoke } = options;
  const sizes = options.keys ?? (smoke ? [2000] : [100_000, 1_000_000]);
  if (options.checkout !== undefined) return keyBuilds(context, Math.min(...sizes), folder);
  const peers = smoke ? noPeers('a smoke run is without etcd') : await findPeers(folder);
  const systems: KeySystem[] = [['coxswain', startCoxswain]];
  if (peers.etcdClient !== undefined) systems.push(['etcd', etcdStarter(peers.etcdClient)]);
  const plans = keyPlans(sizes, smoke).map((steps) =>
    steps.map((step): KeyRow => ({ step, coxswain: [], etcd: [] })),
  );
  const state: KeyStateRow = { keys: Math.max(...sizes), results: [] };
  for (let round = 1; round <= rounds; round++) {
    for (const [at, rows] of plans.entries()) {
      for (const system of systems) {
        progress(`keys, round ${round}: ${system[0]}, cluster ${at + 1} of ${plans.length}`);
        await measureClusters([[rows, system]], folder);
      }
    }
    systems.reverse();
    progress(`keys, round ${round}: one machine`);
    const result = await runner.measure({ kind: 'key-state', keys: state.keys });
    state.results.push({ ...result, importMs: await measureImport() });
  }
  const rows = plans.flat();
  const tables = [callsTable(rows, peers.missing.socket), stateTable(state)];
  return { tables, records: [...rows, state] };
}

/** Uses a new process without the loader for TypeScript. */
async function measureImport(): Promise<number> {
  const args = ['--input-type=module', '--eval', IMPORT_SCRIPT];
  return Number((await promisify(execFile)(process.execPath, args)).stdout);
}
