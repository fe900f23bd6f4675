// The part of the sync bench with a mirror: what per-field versions cost beside `lastWriterWins`,
// and the longest turn while a restarted mirror reads its keys. It can also run alone.
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { formatNumber, formatRatio } from './report/numbers.ts';
import { median, medianRatio } from './report/statistics.ts';
import { judged } from './sync-conflicts.ts';

const TO_REACH = { ratio: 1.5, turnMs: 50 };

export const syncMirror: Bench = {
  name: 'sync-mirror',
  async run(context: BenchContext): Promise<BenchReport> {
    const parts = [await fieldVersions(context), await restart(context)];
    return {
      tables: parts.flatMap(({ tables }) => tables),
      records: parts.flatMap(({ records }) => records),
    };
  },
};

async function fieldVersions({ options, progress, runner }: BenchContext): Promise<BenchReport> {
  const load = options.smoke ? { keys: 10, passes: 1 } : { keys: 4000, passes: 8 };
  const records = [2, 10].map((fields) => ({
    fields,
    default: [] as number[],
    lastWriterWins: [] as number[],
  }));
  for (let round = 0; round < options.rounds; round++) {
    for (const { fields, ...costs } of records) {
      for (const resolver of ['default', 'lastWriterWins'] as const) {
        progress(`sync, round ${round + 1}: ${fields} fields, ${resolver}`);
        const result = await runner.measure({ kind: 'fieldVersions', resolver, fields, ...load });
        costs[resolver].push(result.cpuUs);
      }
    }
  }
  const rows = records.map(({ default: own, fields, lastWriterWins }) => {
    const ratio = medianRatio(own, lastWriterWins);
    const costs = [own, lastWriterWins].map((each) => formatNumber(median(each)));
    return [String(fields), ...costs, judged(formatRatio(ratio), ratio <= TO_REACH.ratio)];
  });
  const table = {
    title: 'sync: the cost of per-field versions',
    columns: ['fields', 'cpu µs', 'lastWriterWins cpu µs', '× lastWriterWins'],
    rows,
    notes: [
      'cpu: both sites, in memory, to replicate a change of one field, without the write itself',
      `to reach (▼): at most ${TO_REACH.ratio} × lastWriterWins`,
    ],
  };
  return { tables: [table], records };
}

/** One round, because the first copy takes far longer than the restart. */
async function restart({ options, progress, runner }: BenchContext): Promise<BenchReport> {
  const records = [];
  for (const keys of options.keys ?? [options.smoke ? 20 : 1_000_000]) {
    progress(`sync: a mirror of ${keys} keys restarts`);
    records.push({ keys, ...(await runner.measure({ kind: 'mirrorRestart', keys })) });
  }
  const table = {
    title: 'sync: a restarted mirror reads its keys',
    columns: ['keys', 'cpu ms', 'longest turn ms'],
    rows: records.map(({ cpuMs, keys, longestTurnMs }) => [
      String(keys),
      formatNumber(cpuMs),
      judged(formatNumber(longestTurnMs), longestTurnMs <= TO_REACH.turnMs),
    ]),
    notes: [`one round, in memory. To reach (▼): turns of at most ${TO_REACH.turnMs} ms`],
  };
  return { tables: [table], records };
}
