// A member that serves workers. A load is `clients` commands, one in every `windowMs`:
// watched-member.ts FOLDER ADDRESS HTTP ALL ADDRESSES
import { setTimeout as sleep } from 'node:timers/promises';
import { openCluster } from 'coxswain/cluster';
import type { ProcessLoad, ProcessResult, Readiness } from '../processes/messages.ts';
import { serveMeasurements } from '../processes/serve-loads.ts';
import { Stamps, sharedNowMs } from './stamps.ts';

const POLL_MS = 50;

const [data = '', own = '', http = '', ...addresses] = process.argv.slice(2);
const cluster = await openCluster({
  data,
  http,
  id: `m${addresses.indexOf(own)}`,
  members: addresses.map((address, at) => ({ id: `m${at}`, address })),
  machines: { stamps: Stamps },
});

async function settle(): Promise<Readiness> {
  while (cluster.node?.status().leader === undefined) {
    if (own === addresses[0]) cluster.node?.campaign();
    await sleep(POLL_MS);
  }
  await cluster.machines.stamps.stamp(0);
  return {};
}

async function stamp({ clients, windowMs }: ProcessLoad): Promise<ProcessResult> {
  for (let count = 0; count < clients; count++) {
    await sleep(windowMs);
    await cluster.machines.stamps.stamp(sharedNowMs());
  }
  return { perSecond: 1000 / windowMs, p50Ms: 0, p99Ms: 0, maxMs: 0, answered: clients };
}

await serveMeasurements(settle(), stamp);
