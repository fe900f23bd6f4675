// Opens the member of a process that was started with the arguments FOLDER ADDRESS ALL ADDRESSES.
import { setTimeout as sleep } from 'node:timers/promises';
import { type Cluster, type OwnMachines, openCluster } from 'coxswain/cluster';
import type { Readiness } from '../processes/messages.ts';

const POLL_MS = 50;

export async function openMachines<M extends OwnMachines>(
  machines: M,
): Promise<{ cluster: Cluster<M>; settle: () => Promise<Readiness> }> {
  const [data = '', own = '', ...addresses] = process.argv.slice(2);
  const members = addresses.map((address, at) => ({ id: `m${at}`, address }));
  const cluster = await openCluster({ data, id: `m${addresses.indexOf(own)}`, members, machines });
  /** The first member campaigns at once, so the bench need not wait for an election timeout. */
  const settle = async () => {
    while (cluster.node?.status().leader === undefined) {
      if (own === addresses[0]) cluster.node?.campaign();
      await sleep(POLL_MS);
    }
    await cluster.ready();
    return { isLeader: cluster.node.status().role === 'leader' };
  };
  return { cluster, settle };
}
