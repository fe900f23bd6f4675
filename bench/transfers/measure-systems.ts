// Measures several systems beside each other. All of them run at once and take short turns, and
// each ratio is from turns of one round, so a drift in the host's speed cancels out.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BenchContext } from '../bench.ts';
import { rotated } from '../processes/builds.ts';
import { ProcessGroup } from '../processes/process-group.ts';
import { formatNumber } from '../report/numbers.ts';
import { median, medianRatio } from '../report/statistics.ts';
import type { TransferLoad } from './bank.ts';
import type { TransferSystem } from './coxswain-bank.ts';

type RowLoad = Pick<TransferLoad, 'clients' | 'isHot' | 'isStaggered'>;

export interface TransferRow extends RowLoad {
  /** For each system, one figure for each turn. */
  readonly perSecond: number[][];
  readonly cpuUs: number[][];
}

const WARM_LAPS = 4;

export async function measureSystems(
  context: BenchContext,
  systems: readonly TransferSystem[],
  loads: readonly RowLoad[],
  windowMs: number,
): Promise<readonly TransferRow[]> {
  const perSystem = () => systems.map((): number[] => []);
  const rows = loads.map((load) => ({ ...load, perSecond: perSystem(), cpuUs: perSystem() }));
  const { brief, rounds } = context.options;
  for (let round = 1; round <= (brief ? 1 : rounds); round++) {
    context.progress(`transfers, round ${round}`);
    await measureRound(context, rotated([...systems.entries()], round), rows, windowMs);
  }
  return rows;
}

/** The load, the system, its rate, the first system's rate divided by that, and its CPU time. */
export function cellsOf(
  systems: readonly TransferSystem[],
  rows: readonly TransferRow[],
): string[][] {
  return rows.flatMap(({ clients, cpuUs, isHot, isStaggered, perSecond }) =>
    systems.map(({ hidesCpu, name }, at) => [
      `${clients}${isHot ? ', one hot account' : ''}${isStaggered ? ' in two groups' : ''}`,
      name,
      formatNumber(median(perSecond[at] ?? [])),
      medianRatio(perSecond[0] ?? [], perSecond[at] ?? []).toFixed(2),
      hidesCpu ? '–' : formatNumber(median(cpuUs[at] ?? [])),
    ]),
  );
}

/** Each round starts all systems anew. With --brief, one start and warm-up serves all rounds. */
async function measureRound(
  { options }: BenchContext,
  systems: readonly (readonly [number, TransferSystem])[],
  rows: readonly TransferRow[],
  windowMs: number,
): Promise<void> {
  const { turns, warmMs, ...times } = options.smoke
    ? { turns: 1, warmMs: 20, settleMs: 20, windowMs: 50 }
    : { turns: options.brief ? 2 : 3, warmMs: 800, settleMs: 100, windowMs };
  const root = mkdtempSync(join(tmpdir(), 'coxswain-transfers-'));
  const groups = systems.map(() => new ProcessGroup());
  try {
    const running = [];
    for (const [place, [at, system]] of systems.entries()) {
      const group = groups[place] as ProcessGroup;
      const client = await system.start(group, mkdtempSync(join(root, 'system-')));
      running.push({ at, client, group, system });
    }
    // V8 needs many seconds on two cores to compile the code of four processes. The systems take
    // turns here too, because the one that warms up last would have an advantage.
    for (let lap = 1; lap <= WARM_LAPS; lap++) {
      for (const clients of [64, 1, 512, 1, 64]) {
        for (const { client, system } of rotated(running, lap)) {
          const load: TransferLoad = { clients, isHot: false, settleMs: warmMs, windowMs: warmMs };
          if (system.isCompiledLate || lap === WARM_LAPS) await client.measure(load);
        }
      }
    }
    const passes = Array.from({ length: options.brief ? options.rounds : 1 }, () => rows);
    for (const [step, { cpuUs, perSecond, ...load }] of passes.flat().entries()) {
      for (let turn = 0; turn < turns; turn++) {
        for (const { at, client, group } of rotated(running, step + turn)) {
          const beforeUs = group.cpuUs();
          const result = await client.measure({ ...load, ...times });
          group.check();
          cpuUs[at]?.push((group.cpuUs() - beforeUs) / result.answered);
          perSecond[at]?.push(result.perSecond);
        }
      }
    }
  } finally {
    await Promise.all(groups.map((group) => group.end()));
    rmSync(root, { recursive: true, force: true });
  }
}
