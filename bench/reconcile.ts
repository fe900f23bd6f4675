// Measures what it costs two sites to find out where they differ, beside negentropy doing the same,
// and what the sketches for that cost each write.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { formatNumber } from './report/numbers.ts';
import { median, percentile } from './report/statistics.ts';
import type { Table } from './report/table.ts';
import type {
  ReconcileCase,
  ReconcileCost,
  ReconcileResult,
  SketchTaxResult,
  SyncMedium,
} from './rows/row-types.ts';

const KEYS = [10_000, 100_000, 1_000_000];
const DIFFERENCES = [0, 1, 100, 10_000];
/** The most that sketches may add to the processor time of a write. */
const MAX_COST = 0.05;
const media: readonly SyncMedium[] = ['memory', 'disk'];

export const reconcile: Bench = {
  name: 'reconcile',
  async run({ options, progress, runner }: BenchContext): Promise<BenchReport> {
    const { rounds, smoke } = options;
    const load = smoke
      ? { keys: 20, writes: 5, samples: 1 }
      : { keys: 100_000, writes: 5000, samples: 20 };
    const { negentropy, missing } = findNegentropy(options.negentropy);
    const tables: Table[] = [];
    const records: object[] = [];
    for (const keys of options.keys ?? (smoke ? [20] : KEYS)) {
      const cases = casesFor(keys, smoke);
      const results: ReconcileResult[] = [];
      for (let round = 0; round < rounds; round++) {
        progress(`reconcile, round ${round + 1}: ${keys} keys`);
        const spec = { kind: 'reconcile', keys, cases, seed: round, negentropy } as const;
        results.push(await runner.measure(spec));
      }
      tables.push(tableOf(keys, cases, results, missing));
      if (negentropy !== undefined) tables.push(negentropyTableOf(keys, cases, results));
      records.push({ keys, cases, results });
    }
    const taxes = new Map<SyncMedium, SketchTaxResult>();
    for (const medium of media) {
      progress(`reconcile: what sketches cost a write, ${medium}`);
      taxes.set(medium, await runner.measure({ kind: 'sketch-tax', medium, ...load }));
    }
    tables.push(taxTableOf(taxes));
    return { tables, records: [...records, ...taxes] };
  },
};

function casesFor(keys: number, smoke: boolean): readonly ReconcileCase[] {
  return DIFFERENCES.filter((differences) => differences <= keys).flatMap((differences) => {
    const checks = differences > 100 ? 3 : 50;
    const lost: ReconcileCase = { damage: 'lost', differences, checks: smoke ? 1 : checks };
    return differences === 0 ? [lost] : [lost, { ...lost, damage: 'changed' }];
  });
}

function findNegentropy(path: string | undefined): {
  readonly negentropy: string | undefined;
  readonly missing: readonly string[];
} {
  const advice = 'pass --negentropy PATH with a checkout of github.com/hoytech/negentropy';
  if (path === undefined) {
    return { negentropy: undefined, missing: [`without negentropy: ${advice}`] };
  }
  if (existsSync(join(path, 'js', 'Negentropy.js'))) return { negentropy: path, missing: [] };
  return {
    negentropy: undefined,
    missing: [`without negentropy, as ${path} has no js/Negentropy.js: ${advice}`],
  };
}

function tableOf(
  keys: number,
  cases: readonly ReconcileCase[],
  results: readonly ReconcileResult[],
  missing: readonly string[],
): Table {
  return {
    title: `reconcile: ${keys} keys`,
    columns: [
      'differences',
      'checks',
      'bytes',
      'p90 bytes',
      'headers',
      'round trips',
      '% in ≤ 2',
      'cpu ms',
      'p90 cpu ms',
      'ms',
    ],
    rows: cases.map((each, at) => {
      const costs = results.flatMap(({ coxswain }) => coxswain[at] ?? []);
      const quick = costs.filter(({ roundTrips }) => roundTrips <= 2);
      return [
        nameOf(each),
        String(costs.length),
        cellOf(costs, 'bytes'),
        cellOf(costs, 'bytes', 0.9),
        cellOf(costs, 'headerBytes'),
        cellOf(costs, 'roundTrips'),
        ((100 * quick.length) / costs.length).toFixed(0),
        cellOf(costs, 'cpuMs'),
        cellOf(costs, 'cpuMs', 0.9),
        cellOf(costs, 'ms'),
      ];
    }),
    notes: [
      'medians of checks in which other keys differ each time',
      'bytes: with the names and versions of the keys, without the headers that all messages have',
      'cpu: both sites together, in all threads. The sketches exist',
      ...missing,
    ],
  };
}

function negentropyTableOf(
  keys: number,
  cases: readonly ReconcileCase[],
  results: readonly ReconcileResult[],
): Table {
  const fields = ['bytes', 'roundTrips', 'cpuMs', 'ms'] as const;
  return {
    title: `reconcile: ${keys} keys, by negentropy`,
    columns: ['differences', 'checks', 'bytes', 'round trips', 'cpu ms', 'ms'],
    rows: cases.map((each, at) => {
      const costs = results.flatMap(({ negentropy }) => negentropy[at] ?? []);
      return [nameOf(each), String(costs.length), ...fields.map((field) => cellOf(costs, field))];
    }),
    notes: ['it finds only ids. Its sorted lists exist, and keep no fingerprints between checks'],
  };
}

function nameOf({ damage, differences }: ReconcileCase): string {
  return differences === 0 ? 'none' : `${differences} ${damage}`;
}

function cellOf(costs: readonly ReconcileCost[], field: keyof ReconcileCost, share = 0.5): string {
  const values = costs.map((cost) => cost[field]);
  return formatNumber(percentile(values, share));
}

function taxTableOf(taxes: ReadonlyMap<SyncMedium, SketchTaxResult>): Table {
  const rows = [...taxes].map(([medium, { sketchUs, writeUs }]) => {
    const added = sketchUs.map((us, at) => us / (writeUs[at] ?? 0));
    return { medium, sketchUs, writeUs, added };
  });
  const isCheap = rows.every(({ added }) => median(added) <= MAX_COST);
  return {
    title: 'reconcile: what sketches at both sites cost a write that is replicated',
    columns: ['sites', 'cpu µs a write', 'for the sketches', 'added %', 'half are from', 'to'],
    rows: rows.map(({ added, medium, sketchUs, writeUs }) => [
      medium === 'memory' ? 'in memory' : 'on disk, by HTTP',
      formatNumber(median(writeUs)),
      formatNumber(median(sketchUs)),
      ...[median(added), percentile(added, 0.25), percentile(added, 0.75)].map((share) => {
        return (share * 100).toFixed(1);
      }),
    ]),
    notes: [
      'the sketches are timed by themselves, after every 1,000 writes to random keys',
      `${isCheap ? 'reached' : 'missed'}: at most ${MAX_COST * 100} % more processor time a write`,
    ],
  };
}
