// Measures how long calls and key writes wait while a cluster looks after a large transactional
// machine: during a snapshot, a comparison, the start of a version, and changes without a version.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { ADDED_DEFAULT, ADDED_INDEX, type Container, EDITED_INDEX } from './pauses/bank.ts';
import { BankCluster, type EventFigures } from './pauses/bank-cluster.ts';
import { findAddresses } from './processes/addresses.ts';
import { buildsOf, type ComparedBuild, rotated } from './processes/builds.ts';
import { compileScript } from './processes/compile-script.ts';
import { formatNumber } from './report/numbers.ts';
import { median } from './report/statistics.ts';
import type { Table } from './report/table.ts';

interface TimedEvent {
  readonly title: string;
  readonly containers: readonly Container[];
  /** True if --brief has it too. */
  readonly isBrief?: true;
  /** Resolves with undefined if the build lacks the feature. */
  readonly run: (cluster: BankCluster) => Promise<EventFigures | undefined>;
}

interface ClusterRun {
  readonly build: ComparedBuild;
  readonly container: Container;
  readonly rows: number;
}

interface PauseRecord extends ClusterRun, EventFigures {
  readonly event: string;
}

const BOTH: readonly Container[] = ['Map', 'LargeMap'];
/** They follow each other in one cluster. */
const EVENTS: readonly TimedEvent[] = [
  { title: 'a snapshot', containers: BOTH, isBrief: true, run: (it) => it.snapshot() },
  { title: 'a comparison', containers: BOTH, isBrief: true, run: (it) => it.comparison() },
  { title: 'a version with a field', containers: BOTH, isBrief: true, run: (it) => it.release(2) },
  { title: 'a version with an index', containers: ['LargeMap'], run: (it) => it.release(3) },
  { title: 'an added index', containers: ['LargeMap'], run: (it) => it.add(ADDED_INDEX) },
  { title: 'an edited index', containers: ['LargeMap'], run: (it) => it.add(EDITED_INDEX) },
  { title: 'a default', containers: ['LargeMap'], run: (it) => it.add(ADDED_DEFAULT) },
  { title: 'a comparison, saturated', containers: ['Map'], run: (it) => it.saturatedComparison() },
];
/** A larger `Map` does not fit into the quota of the default heap. */
const MAX_MAP_ROWS = 2_000_000;
const FIGURES = {
  callMs: 'call ms',
  keyMs: 'key ms',
  peakMb: 'peak MB',
  seconds: 'lasts s',
  cpuSeconds: 'CPU s',
  restartSeconds: 'restart s',
} as const;

export const pauses: Bench = {
  name: 'pauses',
  async run(context: BenchContext): Promise<BenchReport> {
    const { rounds, smoke, tableRows = [smoke ? 500 : 1_000_000] } = context.options;
    const builds = buildsOf(context.options);
    const records: PauseRecord[] = [];
    const tables: Table[] = [];
    for (const rows of tableRows) {
      for (const container of rows > MAX_MAP_ROWS ? BOTH.slice(1) : BOTH) {
        const own: PauseRecord[] = [];
        for (const build of Array.from({ length: rounds }, (_, at) => rotated(builds, at)).flat()) {
          own.push(...(await measure({ build, container, rows }, context)));
        }
        tables.push(tableOf(`pauses: ${rows} flat rows in a ${container}`, builds, own));
        records.push(...own);
      }
    }
    return { tables, records };
  },
};

async function measure(
  run: ClusterRun,
  { options, progress }: BenchContext,
): Promise<readonly PauseRecord[]> {
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-pauses-'));
  const member = new URL('./pauses/member.ts', import.meta.url);
  const subject = `pauses, ${run.build.name}, ${run.container}`;
  let cluster: BankCluster | undefined;
  try {
    const script = await compileScript(member, folder, resolve(run.build.folder));
    const records: PauseRecord[] = [];
    cluster = new BankCluster({ ...run, script, folder, addresses: await findAddresses(6) });
    progress(`${subject}: the import`);
    await cluster.open();
    for (const event of EVENTS) {
      if (!event.containers.includes(run.container) || (options.brief && !event.isBrief)) continue;
      progress(`${subject}: ${event.title}`);
      const figures = await event.run(cluster);
      if (figures !== undefined) records.push({ ...run, event: event.title, ...figures });
    }
    await cluster.audit();
    return records;
  } finally {
    await cluster?.end();
    rmSync(folder, { recursive: true, force: true });
  }
}

function tableOf(
  title: string,
  builds: readonly ComparedBuild[],
  records: readonly PauseRecord[],
): Table {
  const names = Object.keys(FIGURES) as (keyof typeof FIGURES)[];
  const shown = (figure: number, format = formatNumber) =>
    Number.isNaN(figure) ? '' : format(figure);
  const rowsOf = (event: string) => {
    const lines = builds.map((build) => {
      const own = records.filter((each) => each.event === event && each.build === build);
      const figures = names.map((name) => median(own.map((each) => each[name] ?? Number.NaN)));
      const elections = own.reduce((sum, each) => sum + each.elections, 0);
      return {
        figures,
        cells: [event, build.name, ...figures.map((it) => shown(it)), `${elections}`],
      };
    });
    const [own, other] = lines;
    const ratios = other?.figures.map((figure, at) =>
      shown((own?.figures[at] ?? 0) / figure, (it) => it.toFixed(3)),
    );
    return [...lines.map(({ cells }) => cells), ...(ratios ? [['', 'ratio', ...ratios, '']] : [])];
  };
  return {
    title,
    columns: ['during', 'build', ...Object.values(FIGURES), 'elections'],
    rows: [...new Set(records.map(({ event }) => event))].flatMap(rowsOf),
    notes: [
      'each of three members makes 30 commands, 10 queries and 10 key writes a second',
      'call, key: the longest wait, from the planned time; saturated: 192 more callers never rest',
      'peak: the largest member since its start; CPU: all members; elections: all rounds',
      'a version lasts from the restart of two members until the new states have been compared',
      'an added index is timed from 1 s after all are ready; before 0.6.0, it takes a version',
      'an edited index and a default are timed likewise, until they are stored; they need 0.7.0',
    ],
  };
}
