// A member or the worker of a cluster with the bank: bank-process.ts MODE OPTIONS-AS-JSON
import { randomUUID } from 'node:crypto';
import { openCluster } from 'coxswain/cluster';
import { type BankMode, bankOf, TOKEN } from './bank.ts';
import { serveTransfers } from './serve-transfers.ts';

const [mode, options = ''] = process.argv.slice(2);
const machines = { bank: bankOf(mode as BankMode) };
const cluster = await openCluster({ ...(JSON.parse(options) as object), token: TOKEN, machines });
const { bank } = cluster.machines;
await cluster.ready();
await serveTransfers({
  transfer: (transfer) =>
    bank.transfer(transfer, mode === 'keys' ? { idempotencyKey: randomUUID() } : undefined),
  count: () => bank.count(),
});
