// Measures the log on disk alone: how many entries become durable each second, depending on how
// many are written at once. It compares this with the least that a disk and LevelDB need for the
// same bytes.
import { tmpdir } from 'node:os';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { formatNumber, formatRate, formatRatio } from './report/numbers.ts';
import { median, medianRatio } from './report/statistics.ts';
import type { Cell, Table } from './report/table.ts';
import type { LogResult, LogWay, StoreResult, StoreSpec } from './rows/row-types.ts';

const BATCHES = [1, 16, 256, 1024];
const TO_REACH = 0.8;

/** Each with the call that makes a write durable. */
const ways: readonly (readonly [way: LogWay, name: string, durability: string])[] = [
  ['segments', 'FileStorage', 'O_DSYNC'],
  ['store', 'LevelStorage', 'sync'],
  ['file', 'a file with room for it', 'fdatasync'],
  ['batch', 'LevelDB, db.batch', 'sync'],
  ['chained', 'LevelDB, chained batch', 'sync'],
];

interface Row {
  readonly spec: StoreSpec;
  readonly results: StoreResult[];
}

export const store: Bench = {
  name: 'store',
  async run({ options, progress, runner }: BenchContext): Promise<BenchReport> {
    const times = options.smoke ? { warmMs: 1, windowMs: 5 } : { warmMs: 3000, windowMs: 4000 };
    const rows = BATCHES.map((batch): Row => {
      return { spec: { kind: 'store', batch, ...times }, results: [] };
    });
    for (let round = 0; round < options.rounds; round++) {
      for (const { results, spec } of round % 2 === 0 ? rows : [...rows].reverse()) {
        progress(`store, round ${round + 1}: batch of ${spec.batch}`);
        results.push(await runner.measure(spec));
      }
    }
    return { tables: rows.map(tableOf), records: rows };
  },
};

function tableOf(row: Row): Table {
  return {
    title: `store: ${row.spec.batch} entries a write, one durable write after another`,
    columns: [
      'log',
      'payload',
      'durability',
      'entries/s',
      '× file',
      '× chained',
      'p10 ms',
      'p50 ms',
      'p99 ms',
      'cpu µs',
      'read/s',
    ],
    rows: ways.map(([way, name, durability]) => [name, '100 B', durability, ...cellsOf(way, row)]),
    notes: [
      `to reach: ${TO_REACH} × chained (▼). Rates are of writes that little else delayed: p10`,
      `the others keep bodies only; all are on the disk of ${tmpdir()}, TMPDIR names another`,
    ],
  };
}

function cellsOf(way: LogWay, { results }: Row): (string | Cell)[] {
  const all = (of: LogWay, pick: (result: LogResult) => number) =>
    results.map((result) => pick(result[of]));
  const rates = all(way, ({ perSecond }) => perSecond);
  const to = (other: LogWay) =>
    medianRatio(
      rates,
      all(other, ({ perSecond }) => perSecond),
    );
  const toChained = formatRatio(to('chained'));
  const isMissed = way === 'store' && to('chained') < TO_REACH;
  const reads = median(all(way, ({ readPerSecond }) => readPerSecond));
  return [
    formatRate(median(rates)),
    formatRatio(to('file')),
    isMissed ? { text: `▼ ${toChained}`, tone: 'bad' } : toChained,
    formatNumber(median(all(way, ({ p10Ms }) => p10Ms))),
    formatNumber(median(all(way, ({ p50Ms }) => p50Ms))),
    formatNumber(median(all(way, ({ p99Ms }) => p99Ms))),
    formatNumber(median(all(way, ({ cpuUs }) => cpuUs))),
    reads === 0 ? '–' : formatRate(reads),
  ];
}
