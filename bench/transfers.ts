// Measures durable transfers from one Node.js process. All systems run at once and take short
// turns, and each ratio is from turns of one round, so a drift in the host's speed cancels out.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { ProcessGroup } from './processes/process-group.ts';
import { formatNumber } from './report/numbers.ts';
import { median, medianRatio } from './report/statistics.ts';
import { hookFor } from './rows/row-runner.ts';
import { coxswainBank, type TransferSystem } from './transfers/coxswain-bank.ts';

interface TransferRow {
  readonly clients: number;
  readonly isHot: boolean;
  /** For each system, one figure for each turn. */
  readonly perSecond: number[][];
  readonly cpuUs: number[][];
}

const LOADS = [
  { clients: 1, isHot: false },
  { clients: 64, isHot: false },
  { clients: 64, isHot: true },
  { clients: 512, isHot: false },
] as const;

export const transfers: Bench = {
  name: 'transfers',
  async run(context: BenchContext): Promise<BenchReport> {
    const systems = systemsOf(context);
    const perSystem = () => systems.map((): number[] => []);
    const rows = LOADS.map((load) => ({ ...load, perSecond: perSystem(), cpuUs: perSystem() }));
    for (let round = 1; round <= context.options.rounds; round++) {
      context.progress(`transfers, round ${round}`);
      await measureRound(context, rotated([...systems.entries()], round), rows);
    }
    const table = {
      title: 'transfers: durable transfers from one Node.js process',
      columns: ['in flight', 'system', 'transfers/s', 'transactional ÷ this', 'CPU µs'],
      rows: rows.flatMap(({ clients, cpuUs, isHot, perSecond }) =>
        systems.map(({ name }, at) => [
          isHot ? `${clients}, one hot account` : String(clients),
          name,
          formatNumber(median(perSecond[at] ?? [])),
          medianRatio(perSecond[0] ?? [], perSecond[at] ?? []).toFixed(2),
          formatNumber(median(cpuUs[at] ?? [])),
        ]),
      ),
      notes: [
        'a transfer checks a balance, changes two of 10,000 accounts, and adds a row of history',
        "CPU µs is the CPU time of a system's servers and client for one transfer",
      ],
    };
    return { tables: [table], records: rows };
  },
};

function systemsOf({ options: { checkout } }: BenchContext): readonly TransferSystem[] {
  // All builds load through the same hooks.
  const flagsOf = (folder: string) => (checkout === undefined ? [] : ['--import', hookFor(folder)]);
  const own = flagsOf(process.cwd());
  return [
    coxswainBank('coxswain, transactional', 'transactional', own),
    coxswainBank('coxswain, logging commands', 'commands', own),
    ...(checkout === undefined ? [] : [coxswainBank(checkout, 'commands', flagsOf(checkout))]),
  ];
}

/** Each round starts all systems anew. */
async function measureRound(
  { options }: BenchContext,
  systems: readonly (readonly [number, TransferSystem])[],
  rows: readonly TransferRow[],
): Promise<void> {
  const { turns, warmMs, ...times } = options.smoke
    ? { turns: 1, warmMs: 20, settleMs: 20, windowMs: 50 }
    : { turns: 3, warmMs: 1500, settleMs: 100, windowMs: 600 };
  const root = mkdtempSync(join(tmpdir(), 'coxswain-transfers-'));
  const groups = systems.map(() => new ProcessGroup());
  try {
    const running = [];
    for (const [place, [at, system]] of systems.entries()) {
      const group = groups[place] as ProcessGroup;
      const client = await system.start(group, mkdtempSync(join(root, 'system-')));
      const warmUp = { clients: 16, isHot: false, ...times, settleMs: warmMs };
      await client.measure(warmUp);
      running.push({ at, client, group });
    }
    for (const { cpuUs, perSecond, ...load } of rows) {
      for (let turn = 0; turn < turns; turn++) {
        for (const { at, client, group } of rotated(running, turn)) {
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

/** The system that goes first is at a disadvantage, so the systems take turns in that. */
function rotated<T>(all: readonly T[], turn: number): readonly T[] {
  const at = turn % all.length;
  return [...all.slice(at), ...all.slice(0, at)];
}
