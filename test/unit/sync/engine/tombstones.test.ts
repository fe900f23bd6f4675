// A deletion is a tombstone. A missing key counts as deleted only where tombstones were purged.
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createAndDelete } from '../../../support/sync/create-and-delete.ts';
import { openHub } from '../../../support/sync/open-hub.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const MINUTE = 60_000;

let world: SyncWorld;
beforeEach(() => {
  world = new SyncWorld({ hasTerms: true });
});
afterEach(async () => void (await world.close()));

const compact = ({ machine, proposer }) =>
  proposer.propose({ type: 'compact', revision: machine.revision });

test('a later deletion beats an edit from a device that was revoked for a year', async () => {
  const { hub, openTill, pass } = await openHub();
  const till = await openTill();
  await hub.keys().set('customer', 1);
  await pass();
  till.engine.pause();
  await till.keys().set('customer', 2);
  await pass();
  await hub.keys().delete('customer');
  await hub.engine.devices.remove('till');
  await compact(hub);
  for (const site of [hub, till]) site.skewMs = 365 * 24 * 60 * MINUTE;
  await pass(3 * MINUTE);
  await hub.engine.devices.add('till', { grants: [{ may: 'write', namespaces: ['*'] }] });
  till.engine.resume();
  await pass(MINUTE);
  expect([hub.get('customer'), till.get('customer')]).toEqual([undefined, undefined]);
});

test('a key that a site knows but lacks is copied, and not deleted', async () => {
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  let isLossy = true;
  const us = await world.site('us', { peers: ['eu'] });
  const plan = us.receivers[0].plan.bind(us.receivers[0]);
  us.receivers[0].plan = (versions, known) => plan(isLossy ? [] : versions, known);
  await eu.keys().set('order', 1);
  await world.clock.advance(MINUTE);
  expect([us.get('order'), us.status().state]).toEqual([undefined, 'current']);
  isLossy = false;
  // Each site has to scan the other.
  us.engine.pause();
  for (const site of [eu, us]) {
    await site.keys().set(site.name, 1);
    await compact(site);
  }
  us.engine.resume();
  await world.agree();
  expect([eu.get('order'), us.get('order')]).toEqual([1, 1]);
});

test.each([
  ['this release', 18],
  ['0.8.0', 17],
])(
  'a deletion that %s has purged holds at sites that never had the key',
  async (_, machineVersion) => {
    const eu = await world.site('eu', {
      peers: [{ site: 'away' }, { site: 'us' }],
      machineVersion,
    });
    const away = await world.site('away', { peers: ['eu'] });
    await eu.keys().set('order', 1);
    await world.clock.until(() => away.get('order') === 1);
    await world.value(away.engine.close());
    const us = await world.site('us', { peers: [{ site: 'ap' }] });
    const ap = await world.site('ap', { peers: ['us', { site: 'away' }] });
    await world.clock.advance(MINUTE);
    await eu.keys().delete('order');
    await eu.purgeTombstones();
    // `us` learns of the purge from a scan, and `ap` from the log of `us`.
    us.engine.addPeer({ site: 'eu', addresses: ['eu'] });
    await world.clock.advance(MINUTE);
    const back = await world.site('away', { peers: ['ap'], machine: away.machine });
    await world.clock.advance(MINUTE);
    expect([eu, us, ap, back].map((site) => site.get('order'))).toEqual(Array(4).fill(undefined));
  },
);

test('a deletion that was purged before the upgrade reaches a peer afterwards', async () => {
  const eu = await world.site('eu', { peers: [{ site: 'us' }], machineVersion: 17 });
  const us = await world.site('us', { peers: ['eu'] });
  for (const site of [eu, us]) await site.keys().set(site.name, 1);
  await world.agree();
  us.engine.pause();
  for (const key of ['eu', 'us']) await eu.keys().delete(key);
  await eu.purgeTombstones();
  eu.machineVersion = 18;
  await eu.keys().set('later', 1);
  expect((await eu.image()).digest()).toBe(eu.machine.digest());
  us.engine.resume();
  await world.agree();
  expect(['eu', 'us', 'later'].map((key) => us.get(key))).toEqual([undefined, undefined, 1]);
});

test('the tombstones of a local namespace do not displace those that a peer needs', async () => {
  const eu = await world.site('eu', { peers: [{ site: 'us' }], engine: { maxTombstones: 10 } });
  await createAndDelete(eu, 'shop', 0, 10);
  await createAndDelete(eu, 'cache', 0);
  await compact(eu);
  await world.clock.advance(2 * MINUTE);
  expect([...eu.machine.tombstoneCounts]).toEqual([['shop', 10]]);
  expect((await eu.image()).digest()).toBe(eu.machine.digest());
});

test('a purge waits for the devices that have had the namespace, and for no others', async () => {
  const { hub, openTill, pass } = await openHub();
  const grant = (...namespaces) =>
    hub.engine.devices.update('till', { grants: [{ may: 'write', namespaces }] });
  await hub.engine.devices.add('away', { grants: [{ may: 'read', namespaces: ['news'] }] });
  const till = await openTill();
  for (const namespace of ['prices', 'shop', 'users']) await hub.keys(namespace).set('k', 1);
  await pass();
  till.engine.pause();
  await till.keys().set('k', 2);
  await grant('prices');
  await pass();
  for (const namespace of ['prices', 'shop', 'users']) await hub.keys(namespace).delete('k');
  till.engine.resume();
  await pass(MINUTE);
  await compact(hub);
  const { maintenance } = hub.engine;
  await maintenance.forgetApplied();
  expect([...hub.machine.tombstoneCounts.keys()]).toEqual(['shop']);
  expect(maintenance.peersBefore(hub.latest('k').revision)).toEqual(['till']);
  await grant('prices', 'shop');
  await maintenance.forgetApplied();
  await pass(MINUTE);
  expect([hub.get('k'), till.get('k')]).toEqual([undefined, undefined]);
});

test('a wait after a compaction does not wait for the next heartbeat', async () => {
  const { hub, openTill, pass, world } = await openHub();
  const till = await openTill();
  await pass();
  await hub.keys().set('k', 1);
  await pass();
  await compact(till);
  await world.value(till.engine.waitFor('hub', {}, { timeoutMs: 1000 }));
  expect(till.status().state).toBe('current');
});
