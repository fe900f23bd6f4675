// Measures machines from `defineMachine` in `openCluster`, in three processes.
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { applications } from './machines/applications.ts';
import { clusterCallsTable, measureClusterCalls } from './machines/cluster-calls.ts';
import { largeStateTable, measureLargeStates } from './machines/large-state.ts';
import { liveQueriesTable, measureLiveQueries } from './machines/live-queries.ts';
import { machineBuilds } from './machines/machine-builds.ts';
import { measureMigrations } from './machines/migration.ts';
import { measureQueries } from './machines/queries.ts';
import { measureTimers, timersTable } from './machines/timers.ts';

export const machines: Bench = {
  name: 'machines',
  async run(context: BenchContext): Promise<BenchReport> {
    const { checkout } = context.options;
    if (checkout !== undefined) return machineBuilds(context, checkout);
    const calls = await measureClusterCalls(context);
    const watchers = await measureLiveQueries(context);
    const large = await measureLargeStates(context);
    const timers = await measureTimers(context);
    const used = await applications(context);
    const tables = [
      clusterCallsTable(calls),
      liveQueriesTable(watchers),
      largeStateTable(large),
      timersTable(timers),
      ...used.tables,
    ];
    return {
      tables,
      records: [...calls, ...watchers, ...large, timers, ...used.records],
    };
  },
};

/** The last table of `machines`, alone. It runs only when it is named. */
export const outbox: Bench = { name: 'outbox', run: applications };

/** It runs only when it is named. */
export const queries: Bench = { name: 'queries', run: measureQueries };

/** It takes minutes, so it runs only when it is named. */
export const migration: Bench = { name: 'migration', run: measureMigrations };
