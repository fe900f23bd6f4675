// Compares the calls of a defined machine on this build with those on another one. The builds take
// short turns, and each ratio is from two neighbouring turns, so a drift in speed cancels out.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BenchContext, BenchReport } from '../bench.ts';
import { type Entrance, startMembers } from '../keys/key-clusters.ts';
import { ProcessGroup } from '../processes/process-group.ts';
import { formatNumber } from '../report/numbers.ts';
import { median, medianRatio } from '../report/statistics.ts';
import { hookFor } from '../rows/row-runner.ts';

/** The samples of this build, and those of the other one. */
type BuildSamples = readonly [own: number[], other: number[]];

interface ComparedCalls {
  readonly at: Entrance;
  readonly clients: number;
  readonly perSecond: BuildSamples;
  readonly cpuUs: BuildSamples;
}

const MEMBER = new URL('./cluster-member.ts', import.meta.url);
/** This build may be worse than the other one by this share. */
const TOLERANCE = 0.05;

export async function machineBuilds(context: BenchContext, checkout: string): Promise<BenchReport> {
  // Both builds load through the same hooks.
  const folders = [process.cwd(), checkout];
  const loads = [
    ['leader', 64],
    ['leader', 1],
    ['follower', 64],
  ] as const;
  const calls = loads.map(
    ([at, clients]): ComparedCalls => ({ at, clients, perSecond: [[], []], cpuUs: [[], []] }),
  );
  for (let round = 1; round <= context.options.rounds; round++) {
    context.progress(`machines, round ${round}: openCluster on both builds`);
    await measureClusters(context, inTurn(folders, round), calls);
  }
  const rows = calls.flatMap(({ at, clients, cpuUs, perSecond }) => {
    const load = `openCluster, ${clients} at the ${at}`;
    return [
      [load, ...cellsOf('calls/s', perSecond)],
      [load, ...cellsOf('CPU µs', cpuUs)],
    ];
  });
  const table = {
    title: `machines: a payment on this build, beside ${checkout}`,
    columns: ['load', 'figure', 'here', 'there', '× there'],
    rows,
    notes: [
      'openCluster has three processes with fsync; CPU µs is their processor time for one call',
      `to reach (▼): this build is at most ${100 * TOLERANCE} % worse`,
    ],
  };
  return { tables: [table], records: calls };
}

/**
 * Both clusters run all the time, and one of them is idle. The cluster that is started and warmed
 * first is up to a tenth slower, so the builds take turns in that too.
 */
async function measureClusters(
  { options }: BenchContext,
  folders: readonly (readonly [build: number, folder: string])[],
  rows: readonly ComparedCalls[],
): Promise<void> {
  const { turns, warmMs, ...times } = options.smoke
    ? { turns: 1, warmMs: 20, settleMs: 20, windowMs: 100 }
    : { turns: 6, warmMs: 1500, settleMs: 50, windowMs: 450 };
  const root = mkdtempSync(join(tmpdir(), 'coxswain-machines-'));
  const groups: ProcessGroup[] = [];
  try {
    const builds = [];
    for (const [build, folder] of folders) {
      const group = new ProcessGroup();
      groups.push(group);
      const data = mkdtempSync(join(root, 'build-'));
      const cluster = await startMembers(group, MEMBER, data, ['--import', hookFor(folder)]);
      builds.push({ build, cluster, group });
    }
    for (const { at, clients, cpuUs, perSecond } of rows) {
      for (const { cluster } of builds)
        await cluster[at].measure({ clients, ...times, settleMs: warmMs });
      for (let turn = 0; turn < turns; turn++) {
        for (const [, { build, cluster, group }] of inTurn(builds, turn)) {
          const beforeUs = group.cpuUs();
          const result = await cluster[at].measure({ clients, ...times });
          group.check();
          cpuUs[build]?.push((group.cpuUs() - beforeUs) / result.answered);
          perSecond[build]?.push(result.perSecond);
        }
      }
    }
  } finally {
    await Promise.all(groups.map((group) => group.end()));
    rmSync(root, { recursive: true, force: true });
  }
}

/** The builds with their positions. They take turns in going first. */
function inTurn<T>(builds: readonly T[], turn: number): readonly (readonly [number, T])[] {
  const order = [...builds.entries()];
  return turn % 2 === 0 ? order : order.reverse();
}

function cellsOf(figure: 'calls/s' | 'CPU µs', [own, other]: BuildSamples) {
  const ratio = medianRatio(own, other);
  const isMissed = figure === 'calls/s' ? ratio < 1 - TOLERANCE : ratio > 1 + TOLERANCE;
  const text = ratio.toFixed(2);
  const judged = isMissed ? ({ text: `▼ ${text}`, tone: 'bad' } as const) : text;
  return [figure, formatNumber(median(own)), formatNumber(median(other)), judged];
}
