// Measures how one site becomes and stays a copy of another, beside PouchDB doing the same, and
// beside writing the same keys without a second site. Without `--keys`, more sites follow.
// With `--checkout`, it is measured beside another build instead.
import { createRequire } from 'node:module';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { formatNumber, formatRatio } from './report/numbers.ts';
import { median, medianRatio } from './report/statistics.ts';
import type { Cell, Table } from './report/table.ts';
import type { SyncCost, SyncMedium, SyncResult, SyncSpec, SyncSystem } from './rows/row-types.ts';
import { syncBuilds, syncEdits } from './sync-builds.ts';
import { syncConflicts } from './sync-conflicts.ts';
import { syncLayouts } from './sync-layouts.ts';
import { syncMirror } from './sync-mirror.ts';
import { syncSplits } from './sync-splits.ts';

type Work = Exclude<keyof SyncResult, 'writesInVain'>;

interface Row {
  readonly medium: SyncMedium;
  readonly keys: number;
  readonly results: Readonly<Record<SyncSystem, SyncResult[]>>;
}

const KEYS = [10_000, 100_000];
/** PouchDB takes minutes for more. */
const MAX_FOR_POUCHDB = 100_000;
const KEY_AND_VALUE_BYTES = 13 + 100;

const TO_REACH = { pouchdb: 10, sets: 0.5, moreBytes: 30 };
const ADVICE = 'npm ci --prefix bench/peers/pouchdb';
const media: Readonly<Record<SyncMedium, string>> = {
  memory: 'in memory',
  disk: 'on disk, through HTTP on loopback',
};

export const sync: Bench = {
  name: 'sync',
  async run(context: BenchContext): Promise<BenchReport> {
    const { options, progress, runner } = context;
    const { rounds, smoke } = options;
    if (options.checkout !== undefined) return syncBuilds(context, options.checkout);
    const load = smoke
      ? { changes: 10, rounds: 2, warmKeys: 20 }
      : { changes: 5000, rounds: 100, warmKeys: 20_000 };
    const counts = options.keys ?? (smoke ? [20] : KEYS);
    const missing = smoke ? 'a smoke run is without PouchDB' : whyNoPouchdb();
    const rows = (Object.keys(media) as SyncMedium[]).flatMap((medium) =>
      counts.map((keys): Row => ({ medium, keys, results: { coxswain: [], pouchdb: [] } })),
    );
    for (let round = 0; round < rounds; round++) {
      for (const { keys, medium, results } of rows) {
        for (const system of ['coxswain', 'pouchdb'] as const) {
          const isLeftOut = missing !== undefined || keys > MAX_FOR_POUCHDB;
          if (system === 'pouchdb' && isLeftOut) continue;
          progress(`sync, round ${round + 1}: ${system}, ${keys} keys ${media[medium]}`);
          const changes = Math.min(load.changes, keys);
          const spec: SyncSpec = { kind: 'sync', system, medium, keys, ...load, changes };
          results[system].push(await runner.measure(spec));
        }
      }
    }
    const tables = rows.map((row) => tableOf(row, load.changes, missing, fewerKeys(rows, row)));
    if (options.keys !== undefined) return { tables, records: rows };
    const layouts = await syncLayouts(context, media);
    const edits = await syncEdits(context, [['this build', runner]]);
    const conflicts = await syncConflicts(context);
    const parts = [
      layouts,
      edits,
      conflicts,
      await syncMirror.run(context),
      await syncSplits.run(context),
    ];
    return {
      tables: [...tables, ...parts.flatMap((part) => part.tables)],
      records: [...rows, ...parts.flatMap((part) => part.records)],
    };
  },
};

function whyNoPouchdb(): string | undefined {
  try {
    createRequire(new URL('./peers/pouchdb/package.json', import.meta.url)).resolve('pouchdb');
    return undefined;
  } catch {
    return `without PouchDB, which is not installed: ${ADVICE}`;
  }
}

/** The row before, in the same medium. */
function fewerKeys(rows: readonly Row[], row: Row): Row | undefined {
  const before = rows[rows.indexOf(row) - 1];
  return before?.medium === row.medium ? before : undefined;
}

function tableOf(
  { keys, medium, results }: Row,
  changes: number,
  missing: string | undefined,
  fewer: Row | undefined,
): Table {
  const works: readonly (readonly [Work, string])[] = [
    ['sets', 'a set, without a second site'],
    ['copy', 'first copy, a key'],
    ['tail', `${changes} changes, each`],
    ['backlog', 'as many, written before'],
    ['single', 'one change alone'],
    ['nothing', 'nothing new, a request'],
  ];
  const written = median(results.coxswain.map(({ writesInVain }) => writesInVain));
  const notes = [
    `to reach (▼): ${TO_REACH.pouchdb} × PouchDB, ${TO_REACH.sets} × sets, and in memory at most ` +
      `${TO_REACH.moreBytes} bytes beside the ${KEY_AND_VALUE_BYTES} of key and value`,
    'cpu: both databases together; a change is also written. Ratios are of processor time',
    `asking for nothing new wrote ${written} times`,
  ];
  if (fewer !== undefined) {
    const ratio = medianRatio(
      cpuOf(fewer.results.coxswain, 'copy'),
      cpuOf(results.coxswain, 'copy'),
    );
    notes.push(`the first copy runs at ${formatRatio(ratio)} × the rate of ${fewer.keys} keys`);
  }
  if (missing !== undefined) notes.push(missing);
  return {
    title: `sync: ${keys} keys ${media[medium]}`,
    columns: ['work', 'cpu µs', '× sets', 'ms', 'bytes', 'PouchDB cpu µs', 'ms there', '× PouchDB'],
    rows: works.map(([work, name]) => [name, ...cellsOf(work, medium, results)]),
    notes,
  };
}

function cellsOf(work: Work, medium: SyncMedium, { coxswain, pouchdb }: Row['results']) {
  const own = cpuOf(coxswain, work);
  const toSets = medianRatio(cpuOf(coxswain, 'sets'), own);
  const toPouchdb = medianRatio(cpuOf(pouchdb, work), own);
  const bytes = median(costsOf(coxswain, work).map((cost) => cost.bytes));
  const maxBytes = KEY_AND_VALUE_BYTES + TO_REACH.moreBytes;
  const isCopy = work === 'copy';
  return [
    formatNumber(median(own)),
    judge(formatRatio(toSets), !isCopy || toSets >= TO_REACH.sets),
    formatNumber(median(costsOf(coxswain, work).map(({ ms }) => ms))),
    judge(formatNumber(bytes), !isCopy || medium === 'disk' || bytes <= maxBytes),
    formatNumber(median(cpuOf(pouchdb, work))),
    formatNumber(median(costsOf(pouchdb, work).map(({ ms }) => ms))),
    judge(formatRatio(toPouchdb), !isCopy || !(toPouchdb < TO_REACH.pouchdb)),
  ];
}

function judge(text: string, isReached: boolean): Cell {
  return isReached ? { text } : { text: `▼ ${text}`, tone: 'bad' };
}

function costsOf(results: readonly SyncResult[], work: Work): readonly SyncCost[] {
  return results.map((result) => result[work]);
}

function cpuOf(results: readonly SyncResult[], work: Work): readonly number[] {
  return costsOf(results, work).map(({ cpuUs }) => cpuUs);
}
