// Measures durable transfers from one Node.js process, beside PostgreSQL and Redis.
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { hookFor } from './rows/row-runner.ts';
import { coxswainBank, type TransferSystem } from './transfers/coxswain-bank.ts';
import { cellsOf, measureSystems } from './transfers/measure-systems.ts';
import { otherBanks } from './transfers/other-banks.ts';

const LOADS = [
  { clients: 1, isHot: false },
  { clients: 64, isHot: false },
  { clients: 64, isHot: true },
  { clients: 512, isHot: false },
] as const;

export const transfers: Bench = {
  name: 'transfers',
  async run(context: BenchContext): Promise<BenchReport> {
    const { missing, systems: others } = otherBanks();
    const systems = [...ownBanks(context), ...others];
    const rows = await measureSystems(context, systems, LOADS, 600);
    const table = {
      title: 'transfers: durable transfers from one Node.js process',
      columns: ['in flight', 'system', 'transfers/s', 'transactional ÷ this', 'CPU µs'],
      rows: cellsOf(systems, rows),
      notes: [
        'a transfer checks a balance, changes two of 10,000 accounts, and adds a row of history',
        "CPU µs is the CPU time of a system's servers and client for one transfer",
        ...missing.map((name) => `${name} is left out, because it is not installed`),
      ],
    };
    return { tables: [table], records: rows };
  },
};

function ownBanks({ options: { checkout } }: BenchContext): readonly TransferSystem[] {
  // All builds load through the same hooks.
  const flagsOf = (folder: string) => (checkout === undefined ? [] : ['--import', hookFor(folder)]);
  const own = flagsOf(process.cwd());
  return [
    coxswainBank('coxswain, transactional', 'transactional', { nodeFlags: own }),
    coxswainBank('coxswain, logging commands', 'commands', { nodeFlags: own }),
    ...(checkout === undefined
      ? []
      : [coxswainBank(checkout, 'commands', { nodeFlags: flagsOf(checkout) })]),
  ];
}
