// Measures for how long a transactional machine pauses while a million rows are migrated, and what
// the rest of the cluster notices. Three members get the new release one after another.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BenchContext, BenchReport } from '../bench.ts';
import { findAddresses } from '../processes/addresses.ts';
import type { BenchProcess } from '../processes/bench-process.ts';
import { foldersIn, startScript } from '../processes/contenders.ts';
import type { ProcessLoad, ProcessResult } from '../processes/messages.ts';
import { ProcessGroup } from '../processes/process-group.ts';
import { formatNumber } from '../report/numbers.ts';
import { median } from '../report/statistics.ts';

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

const PROCESS = new URL('./migration-process.ts', import.meta.url);
const TOKEN = 'a-token-for-this-benchmark';

export async function measureMigrations({ options, progress }: BenchContext): Promise<BenchReport> {
  const rows = options.smoke ? 1000 : 1_000_000;
  const containers = options.smoke ? ['LargeMap'] : ['LargeMap', 'Map'];
  const records = containers.map((container) => ({ container, results: [] as Measured[] }));
  for (let round = 1; round <= options.rounds; round++) {
    for (const { container, results } of records) {
      progress(`migration, round ${round}: ${container}`);
      const group = new ProcessGroup();
      const root = mkdtempSync(join(tmpdir(), 'coxswain-migration-'));
      try {
        results.push(await measureRelease(group, root, container, rows));
      } finally {
        await group.end();
        rmSync(root, { recursive: true, force: true });
      }
    }
  }
  const table = {
    title: `migration: a transactional machine adds a field to ${formatNumber(rows)} rows`,
    columns: ['in a', 'pause ms', 'longest write of a key, ms', 'elections'],
    rows: records.map(({ container, results }) => [
      container,
      formatNumber(median(results.map(({ pauseMs }) => pauseMs))),
      formatNumber(median(results.map(({ keyMs }) => keyMs))),
      String(Math.max(...results.map(({ elections }) => elections))),
    ]),
    notes: [
      'three processes and a worker; from the start of the last upgraded member to the activation',
      'the pause is the longest call of the machine; elections: the most in any round',
    ],
  };
  return { tables: [table], records };
}

async function measureRelease(
  group: ProcessGroup,
  root: string,
  container: string,
  rows: number,
): Promise<Measured> {
  const folders = foldersIn(root);
  const addresses = [...(await findAddresses(2 * folders.length))];
  const http = addresses.splice(folders.length);
  const listed = addresses.map((address, at) => ({ id: `m${at}`, address }));
  const run = async (release: number, given: object) => {
    const args = [container, String(release), JSON.stringify({ ...given, token: TOKEN })];
    const started = startScript(group, PROCESS, args);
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
