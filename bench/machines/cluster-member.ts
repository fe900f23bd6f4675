// A member from `openCluster` with a defined machine and default options. It takes loads, whether
// it leads or follows: cluster-member.ts FOLDER ADDRESS ALL ADDRESSES
import type { ProcessLoad, ProcessResult } from '../processes/messages.ts';
import { measureLoad, serveMeasurements } from '../processes/serve-loads.ts';
import { ACCOUNTS, Bank } from './bank.ts';
import { openMachines } from './open-machines.ts';

const { cluster, settle } = await openMachines({ bank: Bank });
let calls = 0;
const pay = () =>
  cluster.machines.bank.pay({ to: ACCOUNTS[calls++ % ACCOUNTS.length] as string, cents: 5 });

async function measure(load: ProcessLoad): Promise<ProcessResult> {
  const term = cluster.node?.status().term;
  const result = await measureLoad(pay, load);
  if (cluster.node?.status().term !== term) throw new Error('the leader has changed');
  return result;
}

await serveMeasurements(settle(), measure);
