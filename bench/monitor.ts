// Measures what monitoring costs a busy cluster: an open page of the inspector, and a scraper.
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { formatNumber } from './report/numbers.ts';
import { median, percentile } from './report/statistics.ts';
import type { Table } from './report/table.ts';
import type { MonitorResult, MonitorSpec } from './rows/row-types.ts';

/** The most that monitoring may add to the processor time of a write. */
const MAX_COST = 0.01;

export const monitor: Bench = {
  name: 'monitor',
  async run({ options, progress, runner }: BenchContext): Promise<BenchReport> {
    const times = options.smoke
      ? { warmMs: 5, windowMs: 20, pairs: 2 }
      : { warmMs: 3000, windowMs: 1000, pairs: 16 };
    const spec: MonitorSpec = { kind: 'monitor', inFlight: 256, ...times };
    const results: MonitorResult[] = [];
    for (let round = 0; round < options.rounds; round++) {
      progress(`monitor, round ${round + 1}`);
      results.push(await runner.measure(spec));
    }
    return { tables: [tableOf(results, spec)], records: [{ spec, results }] };
  },
};

function tableOf(results: readonly MonitorResult[], { inFlight }: MonitorSpec): Table {
  const on = results.flatMap(({ offUs, onUs }) => {
    return onUs.map((us, at) => us / mean(offUs[at], offUs[at + 1]));
  });
  // What is not monitored is compared in the same way: that shows how exact the comparison is.
  const off = results.flatMap(({ offUs }) => {
    return offUs.slice(1, -1).map((us, at) => us / mean(offUs[at], offUs[at + 2]));
  });
  const isCheap = median(on) - 1 <= MAX_COST;
  return {
    title: `monitor: 3 nodes in one process, ${inFlight} writers, switched on and off in turn`,
    columns: ['monitoring', 'cpu µs a write', 'added %', 'half are from', 'to', 'windows'],
    rows: [
      [
        'off',
        ...cellsOf(
          results.flatMap(({ offUs }) => offUs),
          off,
        ),
      ],
      [
        'on',
        ...cellsOf(
          results.flatMap(({ onUs }) => onUs),
          on,
        ),
      ],
    ],
    notes: [
      `${isCheap ? 'reached' : 'missed'}: at most ${MAX_COST * 100} % more processor time a write`,
      'on: an open page of the inspector, and a scrape every second, 15 times as often as usual',
    ],
  };
}

/** `ratios` are those of each window to the windows without monitoring beside it. */
function cellsOf(us: readonly number[], ratios: readonly number[]): readonly string[] {
  const added = [median(ratios), percentile(ratios, 0.25), percentile(ratios, 0.75)];
  return [
    formatNumber(median(us)),
    ...added.map((ratio) => ((ratio - 1) * 100).toFixed(1)),
    String(ratios.length),
  ];
}

function mean(one = Number.NaN, other = Number.NaN): number {
  return (one + other) / 2;
}
