// Devices in memory, for a hub from `openCluster`.
import { manual } from 'coxswain/conflicts';
import { expect } from 'vitest';
import { open, PATIENTLY } from './members.ts';

export const HUB = { site: 'office', devices: true, resolver: manual() };
export const GRANTS = [{ may: 'write', namespaces: ['south.*'] }] as const;

export function openTill(url: string, site: string, peerSecret: string) {
  const { resolver } = HUB;
  const sync = { site, peers: `office=${url}`, peerSecret, replicate: 'south.orders', resolver };
  return open({ data: ':memory:', ...sync });
}

export function untilState(till, state: string) {
  return expect.poll(() => till.sync.peers()[0]?.state, PATIENTLY).toBe(state);
}

/** Adds a device, which leaves an open conflict about the key with its name, and is closed. */
export async function leaveConflict(hub, url: string, site: string): Promise<void> {
  const till = await openTill(
    url,
    site,
    (await hub.sync.devices.add(site, { grants: GRANTS })).secret,
  );
  await untilState(till, 'current');
  till.sync.pause();
  await till.keys('south.orders').set(site, 'from the till');
  await hub.keys('south.orders').set(site, 'from the office');
  till.sync.resume();
  await till.sync.waitFor('office');
  await till.close();
}
