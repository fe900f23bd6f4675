// Measures the longest gap between confirmed writes when a leader is killed or frozen, or its disk
// hangs or fills, beside etcd, NATS and another build, all with their default timeouts. With read
// leases, the loss of a follower causes a gap too.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { findStores, type Store } from './clients/stores.ts';
import { type CoxswainSetup, CoxswainSystem } from './failover/coxswain-system.ts';
import { FailoverRow, type MemberFault, type RowFigures } from './failover/failover-row.ts';
import { PeerSystem } from './failover/peer-system.ts';
import { canSickenDisks } from './failover/sick-disk.ts';
import type { WriterResult } from './failover/steady-writer.ts';
import type { BenchOptions } from './options.ts';
import { compileScript } from './processes/compile-script.ts';
import { formatNumber } from './report/numbers.ts';
import { median, percentile } from './report/statistics.ts';
import type { Table } from './report/table.ts';
import { READ_LEASE_MS } from './service/systems.ts';

interface PlannedRow {
  readonly store: Store;
  readonly fault: MemberFault;
  readonly times: number;
  readonly label?: string;
  readonly setup?: Omit<CoxswainSetup, 'checkout'>;
}

const MEMBER = new URL('./failover/failover-member.ts', import.meta.url);

export const failover: Bench = {
  name: 'failover',
  async run(context: BenchContext): Promise<BenchReport> {
    const { checkout, smoke } = context.options;
    const { missing, stores } = await findStores(checkout);
    const hasSickDisks = canSickenDisks();
    const root = mkdtempSync(join(tmpdir(), 'coxswain-failover-'));
    const figures: RowFigures[] = [];
    try {
      const script = await compileScript(MEMBER, root);
      for (const group of planGroups(stores, context.options, hasSickDisks)) {
        figures.push(...(await measureGroup(group, script, root, context)));
      }
    } finally {
      rmSync(root, { recursive: true, force: true });
    }
    const notes = smoke ? ['without other rows: this is a smoke run'] : [...missing];
    if (!hasSickDisks) notes.push('without hung and full disks: they need Linux and cc');
    return { tables: [tableOf(figures, notes)], records: figures };
  },
};

/** The clusters of a group run at the same time, and take turns. */
function planGroups(
  stores: readonly Store[],
  options: BenchOptions,
  hasSickDisks: boolean,
): readonly PlannedRow[][] {
  const { brief, kills, otherKills: times, smoke } = options;
  const [store, ...others] = stores as [Store, ...Store[]];
  if (smoke) return [[{ store, fault: 'kill', times: 1 }]];
  const builds = stores.filter(({ kind }) => kind === 'coxswain');
  const setup = { usesLease: true };
  const diskFaults = hasSickDisks ? (['hung disk', 'full disk'] as const) : [];
  const leased = { store, times, label: ', read leases', setup: { readLeaseMs: READ_LEASE_MS } };
  const ofLeases: PlannedRow[][] = [
    ...(['kill a follower', 'freeze a follower'] as const).map((fault) => [
      { store, fault, times },
      { ...leased, fault },
    ]),
    [{ ...leased, fault: 'kill' }],
  ];
  if (brief) return [builds.map((build) => ({ store: build, fault: 'kill', times })), ...ofLeases];
  return [
    [
      { store, fault: 'kill', times: kills },
      ...others.map((other): PlannedRow => ({ store: other, fault: 'kill', times })),
    ],
    [
      { store, fault: 'kill', times, label: ', five voters', setup: { size: 5 } },
      { store, fault: 'kill', times, label: ', TLS', setup: { hasTls: true } },
    ],
    builds.map((build) => ({ store: build, fault: 'kill, lease reads', times, setup })),
    builds.map((build) => ({ store: build, fault: 'freeze', times })),
    diskFaults.map((fault) => ({ store, fault, times, setup: { hasSickDisks } })),
    ...ofLeases,
  ];
}

/** Each row's turns are spread over the whole time, so a slow minute slows down all of them. */
async function measureGroup(
  group: readonly PlannedRow[],
  script: string,
  root: string,
  { progress }: BenchContext,
): Promise<readonly RowFigures[]> {
  const rows: FailoverRow[] = [];
  const stop = () => void Promise.all(rows.map((row) => row.end()));
  process.once('SIGINT', stop).once('SIGTERM', stop);
  try {
    for (const { fault, label = '', setup, store } of group) {
      const folder = mkdtempSync(join(root, 'row-'));
      const system = await (store.kind === 'coxswain'
        ? CoxswainSystem.create({ ...setup, checkout: store.clientFolder }, script, folder)
        : PeerSystem.create(store, folder));
      const row = new FailoverRow(store.name + label, fault, system);
      rows.push(row);
      await row.start();
    }
    const rounds = Math.max(...group.map(({ times }) => times));
    for (let round = 1; round <= rounds; round++) {
      for (const [at, row] of rows.entries()) {
        const { fault, follower, name } = row.figures;
        const times = group[at]?.times ?? 0;
        if (follower.length >= Math.floor((round * times) / rounds + at / rows.length)) continue;
        progress(`failover: ${name}, ${fault}, ${follower.length + 1} of ${times}`);
        await row.measure();
      }
    }
  } finally {
    process.off('SIGINT', stop).off('SIGTERM', stop);
    await Promise.all(rows.map((row) => row.end()));
  }
  return rows.map(({ figures }) => figures);
}

function tableOf(rows: readonly RowFigures[], notes: readonly string[]): Table {
  const cellsOf = (results: readonly WriterResult[]) => {
    if (results.length === 0) return ['–', '–', '–'];
    const gaps = results.map(({ gapMs }) => gapMs);
    return [median(gaps), percentile(gaps, 0.9), Math.max(...gaps)].map((ms) => formatNumber(ms));
  };
  return {
    title: 'failover: the longest gap between confirmed writes when a member is lost, in ms',
    columns: [
      'cluster',
      'fault',
      'times',
      'follower p50',
      'follower p90',
      'follower max',
      'worker p50',
      'worker p90',
      'worker max',
      'failed writes',
    ],
    rows: rows.map(({ fault, follower, name, worker }) => [
      name,
      fault,
      String(follower.length),
      ...cellsOf(follower),
      ...cellsOf(worker),
      String([...follower, ...worker].reduce((sum, { failed }) => sum + failed, 0)),
    ]),
    notes: [
      'Three processes on disk with default timeouts. kill is SIGKILL, and freeze SIGSTOP. Each',
      'writer pauses 2 ms between writes. The clients of etcd and NATS call a follower, and give a',
      'write up after 100 ms, which counts as failed. On a hung disk, no durable write returns. A',
      'full disk reports 50 MB of free space. A fault strikes the leader by default',
      ...notes,
    ],
  };
}
