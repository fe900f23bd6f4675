// One row of the table of layouts: several sites in this process, all of which write. The processor
// time is that of all sites.
import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../report/statistics.ts';
import { type LayoutNetwork, openNetwork } from './layout-network.ts';
import { LayoutSites, randomWrite } from './layout-sites.ts';
import type { LayoutResult, LayoutSpec } from './row-types.ts';

/** Each site writes so many keys at once, and then all pause. */
const BURST = 20;
const PAUSE_MS = 10;

export async function measureLayout(spec: LayoutSpec): Promise<LayoutResult> {
  const network = await openNetwork(spec.medium, spec.sites);
  const sites = new LayoutSites(network);
  try {
    await sites.connect(spec);
    await costOfWrites(network, sites, 'warm:', spec.warmWrites);
    const cost = await costOfWrites(network, sites, 'user:', spec.writes);
    const singleMs = await changeOneByOne(sites, spec.singles);
    const before = sites.revisions();
    await sleep(spec.idleMs);
    const idleWrites = sites.revisions() - before;
    sites.verify();
    const sent = (await sites.sent.count('user:')) / spec.writes;
    return { ...cost, sent, singleMs, idleWrites };
  } finally {
    await sites.close();
    await network.close();
  }
}

async function costOfWrites(
  network: LayoutNetwork,
  sites: LayoutSites,
  prefix: string,
  count: number,
): Promise<Pick<LayoutResult, 'bytes' | 'cpuUs'>> {
  const writes = Array.from({ length: count }, (_, at) => {
    return randomWrite(prefix + String(at).padStart(8, '0'));
  });
  const atOnce = BURST * network.sites.length;
  const bytes = network.bytes();
  const cpu = process.cpuUsage();
  for (let from = 0; from < count; from += atOnce) {
    await sites.write(writes.slice(from, from + atOnce));
    await sleep(PAUSE_MS);
  }
  await sites.arrived();
  await sites.settled();
  const { system, user } = process.cpuUsage(cpu);
  return { cpuUs: (system + user) / count, bytes: (network.bytes() - bytes) / count };
}

async function changeOneByOne(sites: LayoutSites, count: number): Promise<number> {
  const times: number[] = [];
  for (let at = 0; at < count; at++) {
    const startMs = performance.now();
    await sites.write([randomWrite(`single:${at}`)]);
    await sites.arrived();
    times.push(performance.now() - startMs);
    await sites.settled();
  }
  return median(times);
}
