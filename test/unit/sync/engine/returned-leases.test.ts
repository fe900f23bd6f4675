// A key with a lease that a site has lost, and gets back from a peer.
import { expect, test } from 'vitest';
import { openHub } from '../../../support/sync/open-hub.ts';

const VALUES = [['online'], [{ isOnline: true }]];

/** A till with two images: from before its lease, and from before the key with that lease. */
async function openLeased(value, { isContested = false } = {}) {
  const { hub, openTill, pass, world } = await openHub();
  let till = await openTill();
  await till.keys().set('order', 1);
  if (isContested) await hub.keys().set('presence', 'none');
  await pass();
  const images = { 'before the lease': await till.image(), empty: undefined };
  const lease = await till.keys().grant(600_000);
  images['with the lease'] = await till.image();
  till.engine.pause();
  await pass();
  if (isContested) await hub.keys().set('presence', 'concurrent');
  await pass();
  await till.keys().set('presence', value, { lease });
  till.engine.resume();
  await pass();
  expect(hub.get('presence')).toEqual(value);
  return {
    hub,
    lease,
    async restore(image) {
      await world.value(till.engine.close());
      till = await openTill({ machine: images[image] });
      return till;
    },
    /** Syncs, lets the till delete what is due, and returns the key at both sites. */
    async settle() {
      await pass(70_000);
      const { machine, machineVersion, term } = till;
      const timeMs = world.clock.wallMs();
      machine.tick({ index: 0, term, timeMs, machineVersion, random: () => 0 });
      await pass();
      expect([till.get('order'), till.status().state]).toEqual([1, 'current']);
      return [till, hub].map((site) => site.get('presence'));
    },
  };
}

test.each(VALUES.flatMap(([value]) => ['before the lease', 'empty'].map((from) => [value, from])))(
  'the key %j is deleted everywhere if its site starts %s',
  async (value, image) => {
    const { restore, settle } = await openLeased(value);
    await restore(image);
    expect(await settle()).toEqual([undefined, undefined]);
  },
);

test.each(VALUES)('the key %j gets its lease back if that still exists', async (value) => {
  const { lease, restore, settle } = await openLeased(value);
  const till = await restore('with the lease');
  expect(await settle()).toEqual([value, value]);
  await till.keys().revoke(lease);
  expect(await settle()).toEqual([undefined, undefined]);
});

test.each(VALUES)('the key %j stays if its site has written it again', async (value) => {
  const { restore, settle } = await openLeased(value);
  const till = await restore('before the lease');
  till.engine.pause();
  const lease = await till.keys().grant(600_000);
  await till.keys().set('presence', value, { lease });
  till.engine.resume();
  expect(await settle()).toEqual([value, value]);
  await till.keys().revoke(lease);
  expect(await settle()).toEqual([undefined, undefined]);
});

test.each([
  ['empty', true],
  ['empty', false],
  ['with the lease', true],
  ['with the lease', false],
])('a lost write that beats a new one leaves its lifetime: %s, %s', async (image, isLeased) => {
  const { lease: oldLease, restore, settle } = await openLeased('online');
  const till = await restore(image);
  till.engine.pause();
  till.skewMs = -50_000;
  const lease = await till.keys().grant(600_000);
  await till.keys().set('presence', 'again', isLeased ? { lease } : {});
  till.engine.resume();
  await settle();
  await till.keys().revoke(oldLease);
  expect(await settle()).toEqual(['online', 'online']);
  await till.keys().revoke(lease);
  expect(await settle()).toEqual(isLeased ? [undefined, undefined] : ['online', 'online']);
});

test("a lost write that has won a conflict ends, although it replaces the hub's", async () => {
  const { hub, restore, settle } = await openLeased('online', { isContested: true });
  expect(hub.latest('presence').settled).toBe(true);
  await restore('before the lease');
  expect(await settle()).toEqual([undefined, undefined]);
});

test('a permanent write with the labels of a leased one stays permanent', async () => {
  const { hub, restore, settle } = await openLeased('online');
  const till = await restore('with the lease');
  await settle();
  await till.keys().set('presence', 'for good', { labels: hub.latest('presence').labels });
  await settle();
  await restore('empty');
  expect(await settle()).toEqual(['for good', 'for good']);
});

// All sites know that deadline from the label, so the value must not outlast it.
test('a lost write with a TTL that beats a permanent one keeps its TTL', async () => {
  const { hub, openTill, pass, world } = await openHub();
  const before = await openTill();
  await before.keys().set('link', 'temporary', { ttlMs: 600_000 });
  await pass();
  await world.value(before.engine.close());
  const till = await openTill();
  till.engine.pause();
  till.skewMs = -50_000;
  await till.keys().set('link', 'permanent');
  till.engine.resume();
  await pass(70_000);
  expect([till.get('link'), hub.get('link')]).toEqual(['temporary', 'temporary']);
  await pass(600_000);
  const { machine, machineVersion, term } = till;
  machine.tick({ index: 0, term, timeMs: world.clock.wallMs(), machineVersion, random: () => 0 });
  await pass();
  expect([till.get('link'), hub.get('link')]).toEqual([undefined, undefined]);
  expect(hub.machine.siteLog.sizeOf('shop.conflicts')).toBe(1);
});
