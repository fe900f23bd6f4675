// Measures what the registry costs while nothing happens, and how soon clients learn of a change.
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { formatNumber } from './report/numbers.ts';
import { median } from './report/statistics.ts';
import type { RegistryResult, RegistrySpec } from './rows/row-types.ts';

const MAX_SHARE = 5;
const MAX_MS = 50;

export const registry: Bench = {
  name: 'registry',
  async run({ options, progress, runner }: BenchContext): Promise<BenchReport> {
    const { rounds, smoke } = options;
    const load = smoke
      ? { nodes: 20, views: 10, windowMs: 20 }
      : { nodes: 10_000, views: 1000, windowMs: 5000 };
    const spec: RegistrySpec = { kind: 'registry', ...load };
    const results: RegistryResult[] = [];
    for (let round = 0; round < rounds; round++) {
      progress(`registry, round ${round + 1}`);
      results.push(await runner.measure(spec));
    }
    const row = (name: string, figure: number, most: number) => {
      const tone = figure <= most ? 'good' : 'bad';
      return [name, { text: formatNumber(figure), tone } as const, String(most)];
    };
    const share = median(results.map(({ coreShare }) => coreShare * 100));
    const lastMs = median(results.map((result) => result.lastMs));
    const table = {
      title: `registry: ${spec.nodes} nodes, each of which renews its lease every 5 s`,
      columns: ['what', 'figure', 'at most'],
      rows: [
        row('% of a core for each of three members', share, MAX_SHARE),
        row(`ms from a change until the last of ${spec.views} views has it`, lastMs, MAX_MS),
      ],
      notes: ['in one process and in memory; what the nodes send is counted with the members'],
    };
    return { tables: [table], records: [{ spec, results }] };
  },
};
