// Measures durable transfers from one Node.js process, beside PostgreSQL and Redis.

import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { buildsOf } from './processes/builds.ts';
import { coxswainBank, type TransferSystem } from './transfers/coxswain-bank.ts';
import { cellsOf, measureSystems } from './transfers/measure-systems.ts';
import { otherBanks } from './transfers/other-banks.ts';

const LOADS = [
  { clients: 1, isHot: false },
  { clients: 64, isHot: false },
  { clients: 64, isHot: true },
  { clients: 64, isHot: false, isStaggered: true },
  { clients: 512, isHot: false },
] as const;

export const transfers: Bench = {
  name: 'transfers',
  async run(context: BenchContext): Promise<BenchReport> {
    const { missing, systems: others } = otherBanks(context.options.brief);
    const systems = [...ownBanks(context), ...others];
    const rows = await measureSystems(context, systems, LOADS, 600);
    const table = {
      title: 'transfers: durable transfers from one Node.js process',
      columns: ['in flight', 'system', 'transfers/s', 'coxswain ÷ this', 'CPU µs'],
      rows: cellsOf(systems, rows),
      notes: [
        'a transfer checks a balance, changes two of 10,000 accounts, and adds a row of history',
        'with constraints: a function checks each account, and an invariant checks their total',
        'with constraints, the target at 64 in flight is a ratio of at most 1.25',
        'with an idempotency key on each call, that target is a ratio of at most 1.43',
        'in two groups: half of the callers start one turn of the event loop later',
        "CPU µs is the CPU time of a system's servers and client for one transfer",
        ...missing.map((name) => `${name} is left out, because it is not installed`),
      ],
    };
    return { tables: [table], records: rows };
  },
};

function ownBanks({ options }: BenchContext): readonly TransferSystem[] {
  return buildsOf(options).flatMap(({ name, nodeFlags }, at) => [
    coxswainBank(name, 'plain', { nodeFlags }),
    coxswainBank(`${name}, with constraints`, 'constraints', { nodeFlags }),
    // The build to compare with may have no idempotency keys.
    ...(at === 0 ? [coxswainBank(`${name}, with idempotency keys`, 'keys', { nodeFlags })] : []),
  ]);
}
