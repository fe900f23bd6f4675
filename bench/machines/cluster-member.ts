// A member from `openCluster` with a defined machine and default options. It takes loads, whether
// it leads or follows: cluster-member.ts FOLDER ADDRESS ALL ADDRESSES
import { setTimeout as sleep } from 'node:timers/promises';
import { openCluster } from 'coxswain/cluster';
import type { ProcessLoad, ProcessResult, Readiness } from '../processes/messages.ts';
import { measureLoad, serveMeasurements } from '../processes/serve-loads.ts';
import { ACCOUNTS, Bank } from '../rows/machine-row.ts';

const POLL_MS = 50;

const [data = '', own = '', ...addresses] = process.argv.slice(2);
const cluster = await openCluster({
  data,
  id: `m${addresses.indexOf(own)}`,
  members: addresses.map((address, at) => ({ id: `m${at}`, address })),
  machines: { bank: Bank },
});
let calls = 0;
const pay = () =>
  cluster.machines.bank.pay({ to: ACCOUNTS[calls++ % ACCOUNTS.length] as string, cents: 5 });

/** The first member campaigns at once, so that the bench need not wait for an election timeout. */
async function settle(): Promise<Readiness> {
  while (cluster.node?.status().leader === undefined) {
    if (own === addresses[0]) cluster.node?.campaign();
    await sleep(POLL_MS);
  }
  await cluster.ready();
  await pay();
  return { isLeader: cluster.node.status().role === 'leader' };
}

async function measure(load: ProcessLoad): Promise<ProcessResult> {
  const term = cluster.node?.status().term;
  const result = await measureLoad(pay, load);
  if (cluster.node?.status().term !== term) throw new Error('the leader has changed');
  return result;
}

await serveMeasurements(settle(), measure);
