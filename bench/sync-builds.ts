// The parts of the sync bench that can compare this build with another one. The same rows run on
// both builds, which take turns in going first, so that a drift of the machine affects both alike.
import type { BenchContext, BenchReport } from './bench.ts';
import { formatNumber, formatRatio } from './report/numbers.ts';
import { median, medianRatio } from './report/statistics.ts';
import { RowRunner } from './rows/row-runner.ts';
import type { RowResults, RowSpec, SyncResult, SyncSpec } from './rows/row-types.ts';

type Builds = readonly (readonly [name: string, runner: RowRunner])[];

/** Local writes and the first copy may cost this many times what they cost in the other build. */
const MAX_RATIO = 1.15;
const WORKS = [
  ['sets', 'a set, without a second site'],
  ['copy', 'first copy, a key'],
  ['tail', 'a change while connected'],
  ['backlog', 'a change that was written before'],
] as const;

/** Each row is a process for each build and round. Single changes are not shown, so one is made. */
const LOAD = { keys: 30_000, changes: 2000, rounds: 1, warmKeys: 10_000 };
const SMOKE_LOAD = { keys: 20, changes: 10, rounds: 1, warmKeys: 20 };

export async function syncBuilds(context: BenchContext, checkout: string): Promise<BenchReport> {
  const { smoke } = context.options;
  const { keys: usualKeys, ...load } = smoke ? SMOKE_LOAD : LOAD;
  const counts = context.options.keys ?? [usualKeys];
  // Both builds load through the same hooks.
  const builds: Builds = [
    ['this build', new RowRunner(smoke, process.cwd())],
    [checkout, new RowRunner(smoke, checkout)],
  ];
  try {
    const rows = [];
    const records = [];
    for (const medium of ['memory', 'disk'] as const) {
      for (const keys of counts) {
        const changes = Math.min(load.changes, keys);
        const spec: SyncSpec = { kind: 'sync', system: 'coxswain', medium, keys, ...load, changes };
        const results = await inTurns(context, builds, spec);
        records.push({ spec, results });
        rows.push(...cellsOf(`${keys} keys, ${medium}`, results));
      }
    }
    const table = {
      title: `sync: this build beside ${checkout}`,
      columns: ['sites', 'work', 'cpu µs', 'cpu µs there', '× there'],
      rows,
      notes: [`to reach (▼): sets and the first copy cost at most ${MAX_RATIO} × as much as there`],
    };
    const edits = await syncEdits(context, builds);
    return { tables: [table, ...edits.tables], records: [...records, ...edits.records] };
  } finally {
    for (const [, runner] of builds) runner.close();
  }
}

export async function syncEdits(context: BenchContext, builds: Builds): Promise<BenchReport> {
  const load = context.options.smoke ? { objects: 2, rounds: 2 } : { objects: 10, rounds: 20 };
  const results = await inTurns(context, builds, { kind: 'edits', ...load });
  const rows = results.map((own, at) => [
    builds[at]?.[0] ?? '',
    formatNumber(median(own.map(({ cpuUs }) => cpuUs))),
    formatNumber(median(own.map(({ bytes }) => bytes))),
    `${(100 * Math.min(...own.map(({ kept }) => kept))).toFixed(1)} %`,
  ]);
  const table = {
    title: 'sync: objects that three sites edit at once',
    columns: ['build', 'cpu µs', 'bytes', 'fields kept'],
    rows,
    notes: [
      `each site adds ${load.rounds} fields to each of ${load.objects} objects, in memory`,
      'cpu and bytes: of all sites for one edit. Fields kept: in the worst round',
    ],
  };
  return { tables: [table], records: [{ load, results }] };
}

/** Returns the results of all rounds, for each build. */
async function inTurns<S extends RowSpec>(
  { options, progress }: BenchContext,
  builds: Builds,
  spec: S,
): Promise<readonly (readonly RowResults[S['kind']][])[]> {
  const results = builds.map((): RowResults[S['kind']][] => []);
  for (let round = 0; round < options.rounds; round++) {
    const order = [...builds.entries()];
    for (const [at, [name, runner]] of round % 2 === 0 ? order : order.reverse()) {
      progress(`sync, round ${round + 1}: ${spec.kind} on ${name}`);
      results[at]?.push(await runner.measure(spec));
    }
  }
  return results;
}

function cellsOf(sites: string, results: readonly (readonly SyncResult[])[]) {
  return WORKS.map(([work, name]) => {
    const [own = [], other = []] = results.map((all) => all.map((each) => each[work].cpuUs));
    const ratio = medianRatio(own, other);
    const isMissed = (work === 'sets' || work === 'copy') && ratio > MAX_RATIO;
    const judged = isMissed
      ? ({ text: `▼ ${formatRatio(ratio)}`, tone: 'bad' } as const)
      : formatRatio(ratio);
    return [sites, name, formatNumber(median(own)), formatNumber(median(other)), judged];
  });
}
