// Measures a query that adds up a whole table.
import type { BenchContext, BenchReport } from '../bench.ts';
import { buildsOf, rotated } from '../processes/builds.ts';
import { startScript } from '../processes/contenders.ts';
import { ProcessGroup } from '../processes/process-group.ts';
import { formatNumber } from '../report/numbers.ts';
import { median, medianRatio } from '../report/statistics.ts';

const PROCESS = new URL('./queries-process.ts', import.meta.url);
const TABLES = [
  ['Map', 'flat'],
  ['Map', 'nested'],
  ['array', 'flat'],
  ['LargeMap', 'flat'],
] as const;

export async function measureQueries({ options, progress }: BenchContext): Promise<BenchReport> {
  const count = options.smoke ? 1000 : 100_000;
  const builds = buildsOf(options);
  const records = [];
  for (const [container, shape] of options.brief ? TABLES.slice(0, 1) : TABLES) {
    progress(`queries: ${container}, ${shape} rows`);
    const group = new ProcessGroup();
    try {
      const running = builds.map(({ name, nodeFlags }) => ({
        name,
        script: startScript(group, PROCESS, [container, shape, String(count)], nodeFlags),
        ms: [] as number[],
      }));
      await Promise.all(running.map(({ script }) => script.ready()));
      // Round 0 warms up.
      for (let round = 0; round <= options.rounds; round++) {
        for (const { ms, script } of rotated(running, round)) {
          const { p50Ms } = await script.measure({ clients: 1, settleMs: 0, windowMs: 0 });
          if (round > 0) ms.push(p50Ms);
        }
      }
      records.push({ container, shape, results: running.map(({ ms, name }) => ({ name, ms })) });
    } finally {
      await group.end();
    }
  }
  const table = {
    title: `queries: a sum over ${formatNumber(count)} rows`,
    columns: ['table', 'build', 'ms', 'first ÷ this'],
    rows: records.flatMap(({ container, results, shape }) =>
      results.map(({ ms, name }) => [
        `${container}, ${shape} rows`,
        name,
        formatNumber(median(ms)),
        medianRatio(results[0]?.ms ?? [], ms).toFixed(2),
      ]),
    ),
    notes: ['the machine is called directly; a round is the median of five queries'],
  };
  return { tables: [table], records };
}
