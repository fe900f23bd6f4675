// Measures many tills: what they cost while idle, and what one order costs their hub.
import { setTimeout as sleep } from 'node:timers/promises';
import { type Deployment, type SitesProcess, startHub, usageOf } from './deployment.ts';
import type { SiteKind } from './site.ts';

export interface FleetLoad {
  /** As long as a poll, so that each till polls once. */
  readonly idleMs: number;
  readonly settleMs: number;
  readonly orders: number;
}

export interface HubCosts {
  readonly devices: number;
  readonly orderBytes: number;
  readonly orderCpuMs: number;
  /** In each second. */
  readonly idleCpuMs: number;
  readonly idleEntries: number;
  /** In each second in which the hub only holds the polls of its devices. */
  readonly holdCpuMs: number;
  /** For one write, and the waits for a tenth of the devices, or for all. */
  readonly fewWaitsCpuMs: number;
  readonly allWaitsCpuMs: number;
  readonly usedBytes: number;
  readonly residentBytes: number;
}

const PRODUCTS = 100;
const TILLS_PER_PROCESS = 500;
const PAUSE_MS = 500;

/** Resolves with the process that runs all tills, once they have caught up. */
export async function startTills(deployment: Deployment, count: number): Promise<SitesProcess> {
  const names = Array.from({ length: count }, (_, number) => tillOf(number));
  const { url } = await startHub(deployment, names, PRODUCTS);
  const tills = deployment.start();
  for (const name of names) await tills.call('open', { ...deployment.site(name), url });
  await tills.call('catchUp');
  return tills;
}

export async function measureHub(
  deployment: Deployment,
  devices: number,
  { idleMs, orders, settleMs }: FleetLoad,
): Promise<HubCosts> {
  const { hub, url } = await startHub(deployment, [], PRODUCTS);
  const secrets: string[] = [];
  for (let at = 0; at < devices; at++) {
    secrets.push(await hub.call('addDevice', tillOf(at), ordersOf(at)));
  }
  const startDevices = async (from: number, count: number, kind: SiteKind) => {
    const tills = deployment.start(kind);
    for (let at = from; at < Math.min(devices, from + count); at++) {
      const access = { url, secret: secrets[at] as string, orders: ordersOf(at) };
      await tills.call('open', { ...deployment.site(tillOf(at)), ...access });
      // A thousand first copies at once would time out on a small host.
      if (at % 20 === 0) await tills.call('catchUp');
    }
    await tills.call('catchUp');
    return tills;
  };
  const shop = await startDevices(0, 2, 'cluster');
  const others = [];
  for (let from = 2; from < devices; from += TILLS_PER_PROCESS) {
    others.push(startDevices(from, TILLS_PER_PROCESS, 'bare'));
  }
  const fleet = await Promise.all(others);
  await shop.call('watch', ordersOf(0));
  // Without a warm-up, only the hub of the large fleet would run optimised code.
  await shop.call('sell', ordersOf(0), orders, 0);
  await sleep(settleMs);
  const idle = await usageOf(hub, () => sleep(idleMs));
  const busy = await usageOf(hub, () => shop.call('sell', ordersOf(0), orders, idleMs / orders));
  const perOrder = (cost: 'bytes' | 'cpuMs') =>
    (busy[cost] - (idle[cost] * busy.ms) / idle.ms) / orders;
  const memory = await hub.call('memory');
  const waits = await measureWaits(hub, fleet, devices - 2);
  // The last wait has just made all devices begin a new poll.
  await hub.call('memory');
  await sleep(settleMs);
  const held = await usageOf(hub, () => sleep(idleMs / 5));
  return {
    devices,
    orderBytes: perOrder('bytes'),
    orderCpuMs: perOrder('cpuMs'),
    idleCpuMs: (1000 * idle.cpuMs) / idle.ms,
    idleEntries: idle.entries,
    holdCpuMs: (1000 * held.cpuMs) / held.ms,
    ...waits,
    ...memory,
  };
}

/** The devices are away while the hub writes, and then return at once. */
async function measureWaits(
  hub: SitesProcess,
  fleet: readonly SitesProcess[],
  devices: number,
): Promise<Pick<HubCosts, 'allWaitsCpuMs' | 'fewWaitsCpuMs'>> {
  const cpuMsFor = async (count: number) => {
    for (const tills of fleet) await tills.call('pause');
    const names = Array.from({ length: count }, (_, at) => tillOf(2 + at));
    const resume = (tills: SitesProcess, at: number) =>
      tills.call('resume', Math.max(0, count - at * TILLS_PER_PROCESS));
    await sleep(PAUSE_MS);
    const work = () =>
      Promise.all([
        hub.call('deliver', names),
        sleep(PAUSE_MS).then(() => Promise.all(fleet.map(resume))),
      ]);
    return (await usageOf(hub, work)).cpuMs;
  };
  const few = Math.ceil(devices / 10);
  // The first round warms the hub up.
  await cpuMsFor(few);
  return { fewWaitsCpuMs: await cpuMsFor(few), allWaitsCpuMs: await cpuMsFor(devices) };
}

function tillOf(number: number): string {
  return `till-${number}`;
}

/** Each shop has two tills. */
function ordersOf(till: number): string {
  return `shop-${till >> 1}.orders`;
}
