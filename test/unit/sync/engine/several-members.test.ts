// A peer of three members, each of which remembers its own exchanges.
import { SyncEngine, VersionReceiver } from 'coxswain/sync';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const MEMBERS = ['eu', 'eu-2', 'eu-3'];

/** The first member leads, and all share one machine. */
async function openMembers(peers) {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  const eu = await world.site('eu', { peers });
  for (const address of MEMBERS.slice(1)) {
    const proposer = { ...eu.proposer, whileLeader: async () => {} };
    const shared = { proposer, machine: eu.machine, clock: world.clock };
    const engine = new SyncEngine({
      ...shared,
      receivers: [new VersionReceiver({ ...shared, namespace: 'shop' })],
      carrier: world.lines.carrier(address),
      peers: [{ site: 'us' }],
    });
    await world.value(engine.start());
    onTestFinished(() => world.value(engine.close()));
  }
  return { eu, world };
}

test('a push arrives through a balancer that gives each request to the next member', async () => {
  const { eu, world } = await openMembers([{ site: 'us' }]);
  const carry = world.lines.carry.bind(world.lines);
  let requests = 0;
  vi.spyOn(world.lines, 'carry').mockImplementation((from, request, signal) =>
    carry(from, { ...request, address: MEMBERS[requests++ % MEMBERS.length] }, signal),
  );
  const us = await world.site('us', { peers: ['eu'] });
  for (const value of [1, 2, 3]) {
    await world.clock.advance(1000);
    await us.keys().set('order', value);
    await world.value(us.engine.waitFor('eu', undefined, { timeoutMs: 1000 }));
    expect(eu.get('order')).toBe(value);
  }
  expect(requests).toBeLessThan(60);
});

test('a site that asks a follower is current after both have decided a conflict', async () => {
  const { world } = await openMembers(['us', 'asia']);
  const us = await world.site('us', { peers: [{ site: 'eu', addresses: ['eu-2'] }] });
  const asia = await world.site('asia', { peers: ['eu'] });
  await world.clock.advance(3000);
  us.engine.pause();
  for (const site of [asia, us]) await site.keys().set('price', site.name);
  await world.clock.advance(8000);
  us.engine.resume();
  await world.clock.advance(60_000);
  for (let sample = 0; sample < 30; sample++) {
    await world.clock.advance(3000);
    expect(us.status().state).toBe('current');
  }
});
