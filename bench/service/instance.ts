// One instance of the HTTP service: instance.ts member OPTIONS-AS-JSON, or postgres|redis PORT
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { LOOPBACK } from '../processes/addresses.ts';
import { serveMeasurements } from '../processes/serve-loads.ts';
import { bankOf, nextTransfer } from '../transfers/bank.ts';
import type { BankClient } from '../transfers/database-banks.ts';
import { MAX_STALENESS_MS } from './http-load.ts';

interface ServiceBank extends BankClient {
  staleBalance?(account: number): Promise<unknown>;
}

const POOL = 8;
const STALE = { consistency: { maxStalenessMs: MAX_STALENESS_MS } };

const [system, settings = ''] = process.argv.slice(2);
const bank = await (system === 'member' ? openMember() : openDatabase());
const { balance, staleBalance = balance } = bank;
// A failed call ends the process, and so the benchmark.
const server = createServer({ keepAliveTimeout: 0 }, async ({ url }, response) => {
  response.end(String(await answer(url)));
});
await once(server.listen(0, LOOPBACK), 'listening');
const { port } = server.address() as AddressInfo;
await serveMeasurements(Promise.resolve({ port }), () => {
  throw new Error('an instance takes its load over HTTP');
});

function answer(path: string | undefined): Promise<unknown> {
  const transfer = nextTransfer(false);
  if (path === '/transfer') return bank.transfer(transfer);
  if (path === '/count') return bank.count();
  return path === '/stale-balance' ? staleBalance(transfer.from) : balance(transfer.from);
}

async function openMember(): Promise<ServiceBank> {
  const { openCluster } = await import('coxswain/cluster');
  const machines = { bank: bankOf('plain') };
  const cluster = await openCluster({ ...(JSON.parse(settings) as object), machines });
  await cluster.ready();
  const { balance, count, transfer } = cluster.machines.bank;
  return { balance, count, transfer, staleBalance: (account) => balance(account, STALE) };
}

async function openDatabase(): Promise<ServiceBank> {
  const { openPostgres, openRedis } = await import('../transfers/database-banks.ts');
  const port = Number(settings);
  return system === 'redis' ? openRedis(port) : openPostgres(port, POOL, true);
}
