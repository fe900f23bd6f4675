// Measures for how long a transactional machine pauses while a million rows are migrated, and what
// the rest of the cluster notices. Three members get the new release one after another.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BenchContext, BenchReport } from '../bench.ts';
import { findAddresses } from '../processes/addresses.ts';
import type { BenchProcess } from '../processes/bench-process.ts';
import { buildsOf, type ComparedBuild, rotated } from '../processes/builds.ts';
import { compileScript } from '../processes/compile-script.ts';
import { foldersIn } from '../processes/contenders.ts';
import type { ProcessLoad, ProcessResult } from '../processes/messages.ts';
import { ProcessGroup } from '../processes/process-group.ts';
import { formatNumber } from '../report/numbers.ts';
import { median, medianRatio } from '../report/statistics.ts';

export interface MigrationLoad extends ProcessLoad {
  readonly step: 'fill' | 'close' | 'term' | 'watch';
  readonly rows: number;
}

export interface MigrationResult extends ProcessResult {
  /** The longest call of the machine, and the longest write of a key. */
  readonly pauseMs: number;
  readonly keyMs: number;
  readonly term: number;
}

type Measured = Pick<MigrationResult, 'keyMs' | 'pauseMs'> & { readonly elections: number };

interface MigrationCase {
  readonly build: ComparedBuild;
  readonly container: string;
  readonly rows: number;
}

const PROCESS = new URL('./migration-process.ts', import.meta.url);
const TOKEN = 'a-token-for-this-benchmark';

export async function measureMigrations({ options, progress }: BenchContext): Promise<BenchReport> {
  const sizes = options.keys ?? [options.smoke ? 1000 : 1_000_000];
  const containers = options.brief ? ['Map'] : options.smoke ? ['LargeMap'] : ['LargeMap', 'Map'];
  const cases = sizes.flatMap((rows) =>
    containers.map((container) =>
      buildsOf(options).map((build) => ({ build, container, rows, results: [] as Measured[] })),
    ),
  );
  for (let round = 1; round <= options.rounds; round++) {
    for (const { results, ...release } of cases.flatMap((builds) => rotated(builds, round))) {
      progress(`migration, round ${round}: ${release.container}`);
      const group = new ProcessGroup();
      const root = mkdtempSync(join(tmpdir(), 'coxswain-migration-'));
      try {
        results.push(await measureRelease(group, root, release));
      } finally {
        await group.end();
        rmSync(root, { recursive: true, force: true });
      }
    }
  }
  const pausesOf = (results: readonly Measured[] = []) => results.map(({ pauseMs }) => pauseMs);
  const table = {
    title: 'migration: a transactional machine adds a field to every row',
    columns: [
      'rows',
      'build',
      'pause ms',
      'coxswain ÷ this',
      'longest write of a key, ms',
      'elections',
    ],
    rows: cases.flatMap((builds) =>
      builds.map(({ build, container, results, rows }) => [
        `${formatNumber(rows)} in a ${container}`,
        build.name,
        formatNumber(median(pausesOf(results))),
        medianRatio(pausesOf(builds[0]?.results), pausesOf(results)).toFixed(2),
        formatNumber(median(results.map(({ keyMs }) => keyMs))),
        String(Math.max(...results.map(({ elections }) => elections))),
      ]),
    ),
    notes: [
      'three processes and a worker; from the start of the last upgraded member to the activation',
      'the pause is the longest call of the machine; elections: the most in any round',
    ],
  };
  return { tables: [table], records: cases.flat() };
}

async function measureRelease(
  group: ProcessGroup,
  root: string,
  { build, container, rows }: MigrationCase,
): Promise<Measured> {
  const script = await compileScript(PROCESS, root, build.folder);
  const folders = foldersIn(root);
  const addresses = [...(await findAddresses(2 * folders.length))];
  const http = addresses.splice(folders.length);
  const listed = addresses.map((address, at) => ({ id: `m${at}`, address }));
  const run = async (release: number, given: object) => {
    const args = [container, String(release), JSON.stringify({ ...given, token: TOKEN })];
    const started = group.start(process.execPath, [script, ...args]);
    await started.ready();
    return started;
  };
  const start = (release: number, at: number) =>
    run(release, { id: `m${at}`, data: folders[at], members: listed, http: http[at] });
  const take = async (by: BenchProcess | undefined, step: MigrationLoad['step']) => {
    const load: MigrationLoad = { step, rows, clients: 1, settleMs: 0, windowMs: 0 };
    return (await by?.measure(load)) as MigrationResult;
  };
  const stop = async (member: BenchProcess | undefined) => {
    await take(member, 'close');
    await member?.end();
  };
  const members = await Promise.all(folders.map((_, at) => start(1, at)));
  const worker = await run(1, { urls: http.map((address) => `http://${address}`) });
  await take(worker, 'fill');
  for (const at of [0, 1]) {
    await stop(members[at]);
    members[at] = await start(2, at);
  }
  await stop(members[2]);
  const before = await take(members[0], 'term');
  const [{ keyMs, pauseMs }] = await Promise.all([take(worker, 'watch'), start(2, 2)]);
  return { keyMs, pauseMs, elections: (await take(members[0], 'term')).term - before.term };
}
