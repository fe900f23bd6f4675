// Runs one script on each build, and lets the builds take turns in each of the script's cases.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { BenchContext, BenchReport } from '../bench.ts';
import { buildsOf, rotated } from '../processes/builds.ts';
import { startScript } from '../processes/contenders.ts';
import { ProcessGroup } from '../processes/process-group.ts';
import { formatNumber, formatRatio } from '../report/numbers.ts';
import { median, medianRatio } from '../report/statistics.ts';
import type { CaseLoad, CaseSettings } from './serve-cases.ts';

interface CaseRecord {
  readonly name: string;
  /** For each build, one figure for each round. */
  readonly ms: number[][];
  readonly cpuMs: number[][];
}

export async function compareCases(
  context: BenchContext,
  script: URL,
  title: string,
): Promise<BenchReport> {
  const records = await measure(context, script);
  const { checkout } = context.options;
  const figures = ['ms', 'CPU ms'];
  const table = {
    title,
    columns: [
      'case',
      ...figures.flatMap((name) => (checkout ? [name, `${name} there`, '× there'] : name)),
    ],
    rows: records.map(({ cpuMs, ms, name }) => [name, ...cellsOf(ms), ...cellsOf(cpuMs)]),
    notes: checkout ? [`there: ${checkout}; each ratio is the median of the rounds' ratios`] : [],
  };
  return { tables: [table], records };
}

async function measure({ options, progress }: BenchContext, script: URL): Promise<CaseRecord[]> {
  const root = mkdtempSync(join(tmpdir(), 'coxswain-cases-'));
  const group = new ProcessGroup();
  try {
    const running = buildsOf(options).map(({ folder, nodeFlags }, at) => {
      const settings: CaseSettings = {
        checkout: resolve(folder),
        folder: mkdtempSync(join(root, 'build-')),
        smoke: options.smoke,
      };
      return { at, child: startScript(group, script, [JSON.stringify(settings)], nodeFlags) };
    });
    const [own] = await Promise.all(running.map(({ child }) => child.ready()));
    const perBuild = () => running.map((): number[] => []);
    const records = (own?.cases ?? []).map((name) => ({ name, ms: perBuild(), cpuMs: perBuild() }));
    // Round 0 warms up. Each round has all cases, so that V8 meets all shapes of rows.
    for (let round = 0; round <= options.rounds; round++) {
      for (const { cpuMs, ms, name } of records) {
        progress(`round ${round}: ${name}`);
        for (const { at, child } of rotated(running, round)) {
          const load: CaseLoad = { name, clients: 1, settleMs: 0, windowMs: 0 };
          const result = await child.measure(load);
          if (round === 0) continue;
          ms[at]?.push(result.p50Ms);
          cpuMs[at]?.push(result.cpuMs ?? Number.NaN);
        }
      }
    }
    return records;
  } finally {
    await group.end();
    rmSync(root, { recursive: true, force: true });
  }
}

function cellsOf([own = [], other]: readonly number[][]): string[] {
  const figure = formatNumber(median(own));
  if (other === undefined) return [figure];
  return [figure, formatNumber(median(other)), formatRatio(medianRatio(own, other))];
}
