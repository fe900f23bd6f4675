// A hub on a manual clock, with the device `till`, which may read prices and write its shop's keys.
import { VersionReceiver } from 'coxswain/sync';
import { onTestFinished } from 'vitest';
import { SyncWorld } from './sync-world.ts';

export const NAMESPACES = ['prices', 'shop'];
export const GRANTS = [
  { may: 'read', namespaces: ['prices'] },
  { may: 'write', namespaces: ['sh*'] },
];

export async function openHub(hubOptions = {}) {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  const warnings = [];
  const logger = { debug() {}, info() {}, error() {}, warn: (_, text) => warnings.push(text) };
  async function start(machine) {
    const receiverOf = (namespace) =>
      new VersionReceiver({ proposer: site.proposer, machine: site.machine, namespace });
    const site = await world.site('hub', {
      namespaces: [],
      machine,
      engine: { logger, receiverOf },
      ...hubOptions,
    });
    return site;
  }
  const hub = await start();
  await hub.engine.devices.add('till', { grants: GRANTS });
  const openTill = (options) =>
    world.site('till', { namespaces: NAMESPACES, peers: ['hub'], ...options });
  return { world, hub, start, openTill, warnings, pass: (ms = 3000) => world.clock.advance(ms) };
}
