// The keys bench beside another build of coxswain. Both builds run at the same time, because the
// speed of a shared host drifts by more than they differ.
import type { BenchContext, BenchReport } from '../bench.ts';
import { buildsOf, rotated } from '../processes/builds.ts';
import { formatNumber, formatRate, formatRatio } from '../report/numbers.ts';
import { median, medianRatio } from '../report/statistics.ts';
import { coxswainStarter } from './key-clusters.ts';
import { comparisonPlan } from './key-plans.ts';
import type { KeyResult, KeyRow } from './key-tables.ts';
import { measureClusters } from './measure-cluster.ts';

/** Each cluster runs the loads this often, because one window varies by a fifth. */
const PASSES = 4;

export async function keyBuilds(
  { options, progress }: BenchContext,
  keys: number,
  folder: string,
): Promise<BenchReport> {
  const steps = comparisonPlan(keys, options.smoke);
  const builds = buildsOf(options).map((build) => {
    return { ...build, rows: steps.map((step): KeyRow => ({ step, coxswain: [], etcd: [] })) };
  });
  for (let round = 0; round < options.rounds; round++) {
    progress(`keys, round ${round + 1}: both builds`);
    const plans = rotated(builds, round).map(({ nodeFlags, rows }) => {
      const loads = rows.slice(rows.findIndex(({ step }) => step.phase === 'warm'));
      const repeats = Array.from({ length: options.smoke ? 0 : PASSES - 1 }, () => loads);
      return [rows.concat(...repeats), ['coxswain', coxswainStarter(nodeFlags)]] as const;
    });
    await measureClusters(plans, folder);
  }
  const rows = steps.flatMap(({ at, load, phase }, index) => {
    const cellsOf = (figure: (result: KeyResult) => number, format: (value: number) => string) => {
      const [own = [], other = []] = builds.map(({ rows }) => rows[index]?.coxswain.map(figure));
      return [format(median(own)), format(median(other)), formatRatio(medianRatio(own, other))];
    };
    const rates = cellsOf(({ perSecond }) => perSecond, formatRate);
    const costs = cellsOf(({ cpuUs }) => cpuUs, formatNumber);
    return phase === 'warm' ? [[load.operation, at, String(load.clients), ...rates, ...costs]] : [];
  });
  const table = {
    title: `keys: ${keys} keys on 3 processes with fsync, beside ${options.checkout}`,
    columns: [
      'call',
      'at',
      'in flight',
      'calls/s',
      'there',
      '× there',
      'cpu µs',
      'there',
      '× there',
    ],
    rows,
    notes: [
      'cpu: of all members for one call. Ratios are medians of simultaneous windows',
      'both builds share the host, so each reaches about half of its own rate',
    ],
  };
  return { tables: [table], records: builds };
}
