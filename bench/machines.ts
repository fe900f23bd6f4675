// Compares a call of a machine from `defineMachine` with one of the same machine written by hand. A
// second table has such calls through `openCluster`, in three processes.
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { applications } from './machines/applications.ts';
import { clusterCallsTable, measureClusterCalls } from './machines/cluster-calls.ts';
import { largeStateTable, measureLargeStates } from './machines/large-state.ts';
import { liveQueriesTable, measureLiveQueries } from './machines/live-queries.ts';
import { machineBuilds } from './machines/machine-builds.ts';
import { measureMigrations } from './machines/migration.ts';
import { measureQueries } from './machines/queries.ts';
import { measureTimers, timersTable } from './machines/timers.ts';
import { formatNumber } from './report/numbers.ts';
import { median } from './report/statistics.ts';
import type { MachineResult, MachineSpec } from './rows/row-types.ts';

const MAX_RATIO = 1.5;

export const machines: Bench = {
  name: 'machines',
  async run(context: BenchContext): Promise<BenchReport> {
    const { options, progress, runner } = context;
    const { checkout, rounds, smoke } = options;
    if (checkout !== undefined) return machineBuilds(context, checkout);
    const load = smoke
      ? { calls: 300, pairs: 1, warmPairs: 0 }
      : { calls: 2560, pairs: 61, warmPairs: 30 };
    const records = (['number', 'bigint'] as const).map((amounts) => {
      const spec: MachineSpec = { kind: 'machine', amounts, inFlight: 256, ...load };
      return { spec, results: [] as MachineResult[] };
    });
    for (let round = 0; round < rounds; round++) {
      for (const { results, spec } of records) {
        progress(`machines, round ${round + 1}: ${spec.amounts}`);
        results.push(await runner.measure(spec));
      }
    }
    const rows = records.map(({ results, spec }) => {
      const byHand = median(results.flatMap(({ byHandUs }) => byHandUs));
      const defined = median(results.flatMap(({ definedUs }) => definedUs));
      const ratios = results.flatMap(({ byHandUs, definedUs }) =>
        definedUs.map((us, at) => us / (byHandUs[at] as number)),
      );
      const ratio = median(ratios);
      const judged = { text: ratio.toFixed(2), tone: ratio <= MAX_RATIO ? 'good' : 'bad' } as const;
      return [spec.amounts, formatNumber(byHand), formatNumber(defined), judged, String(MAX_RATIO)];
    });
    const table = {
      title: 'machines: a payment on three members in one process, 256 in flight',
      columns: ['amounts', 'µs by hand', 'µs defined', 'ratio', 'at most'],
      rows,
      notes: [
        'in processor time; by hand, numbers use the default codec and bigints msgpackrCodec',
        'the machines take turns, and the ratio is the median over those pairs of samples',
        'both have 100 accounts; the machine that is written by hand has no digest',
      ],
    };
    const calls = await measureClusterCalls(context);
    const watchers = await measureLiveQueries(context);
    const large = await measureLargeStates(context);
    const timers = await measureTimers(context);
    const used = await applications(context);
    const tables = [
      table,
      clusterCallsTable(calls),
      liveQueriesTable(watchers),
      largeStateTable(large),
      timersTable(timers),
      ...used.tables,
    ];
    return {
      tables,
      records: [...records, ...calls, ...watchers, ...large, timers, ...used.records],
    };
  },
};

/** The last table of `machines`, alone. It runs only when it is named. */
export const outbox: Bench = { name: 'outbox', run: applications };

/** It runs only when it is named. */
export const queries: Bench = { name: 'queries', run: measureQueries };

/** It takes minutes, so it runs only when it is named. */
export const migration: Bench = { name: 'migration', run: measureMigrations };
