// The part of the sync bench that merges after an outage: how long one turn of the event loop
// takes at most, and how the processor time grows with the number of keys in conflict.
import type { BenchContext, BenchReport } from './bench.ts';
import { formatNumber, formatRatio } from './report/numbers.ts';
import { median } from './report/statistics.ts';
import type { Cell } from './report/table.ts';
import type { ConflictsResult } from './rows/row-types.ts';

const TO_REACH = { turnMs: 50, growth: 12 };
const LOADS = [
  { keys: 300, fields: 10, versions: 1 },
  { keys: 3000, fields: 10, versions: 1 },
  { keys: 1, fields: 10_000, versions: 1000 },
];
const SMOKE_LOADS = [2, 20, 1].map((keys) => ({ keys, fields: 10, versions: 2 }));

export async function syncConflicts({
  options,
  progress,
  runner,
}: BenchContext): Promise<BenchReport> {
  const loads = options.smoke ? SMOKE_LOADS : LOADS;
  const warmKeys = options.smoke ? 1 : 500;
  const records = loads.map((load) => ({ load, results: [] as ConflictsResult[] }));
  for (let round = 0; round < options.rounds; round++) {
    for (const { load, results } of records) {
      progress(`sync, round ${round + 1}: ${load.keys} keys in conflict`);
      results.push(await runner.measure({ kind: 'conflicts', warmKeys, ...load }));
    }
  }
  const cpuMs = records.map(({ results }) => median(results.map((result) => result.cpuMs)));
  const growth = (cpuMs[1] ?? 0) / (cpuMs[0] ?? 0);
  const rows = records.map(({ load, results }, at) => {
    const turnMs = median(results.map((result) => result.longestTurnMs));
    return [
      ...[load.keys, load.fields, load.versions].map(String),
      formatNumber(cpuMs[at] ?? 0),
      at === 1 ? judged(formatRatio(growth), growth <= TO_REACH.growth) : '–',
      judged(formatNumber(turnMs), turnMs <= TO_REACH.turnMs),
    ];
  });
  const table = {
    title: 'sync: merges after an outage',
    columns: ['keys', 'fields', 'versions', 'cpu ms', '× the row before', 'longest turn ms'],
    rows,
    notes: [
      'one site writes each object this many times, and the other once; 10,000 fields are 100 kB',
      `to reach (▼): turns of at most ${TO_REACH.turnMs} ms, and ten times the keys in at most ` +
        `${TO_REACH.growth} × the time. Both sites run in one process`,
    ],
  };
  return { tables: [table], records };
}

export function judged(text: string, isReached: boolean): Cell {
  return isReached ? { text } : { text: `▼ ${text}`, tone: 'bad' };
}
