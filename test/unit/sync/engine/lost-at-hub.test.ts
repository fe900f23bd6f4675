// A device's copies of what its restored hub has lost, in a read-only namespace.
import { expect, test } from 'vitest';
import { GRANTS, NAMESPACES, openHub } from '../../../support/sync/open-hub.ts';

const ALL = { grants: [{ may: 'write', namespaces: ['*'] }] };
const KEYS = ['tea', 'coffee', 'junk'];
const BACKED_UP = [{ price: 3 }, { price: 3 }, undefined];
const pricesAt = (site) => KEYS.map((key) => site.get(key, 'prices'));

async function openShop(options = {}) {
  const parts = await openHub();
  const { hub, openTill, pass, start, world } = parts;
  const warnings = [];
  const logger = { debug() {}, info() {}, error() {}, warn: (_, text) => warnings.push(text) };
  for (const key of ['tea', 'coffee']) await hub.keys('prices').set(key, { price: 3 });
  const till = await openTill({ peers: [], engine: { logger }, ...options });
  const connect = () => {
    till.engine.addPeer({ site: 'hub', addresses: ['hub'] });
    return pass();
  };
  /** The hub loses a change, a deletion and a new key. A backup skips the lost revisions. */
  async function restore({ from = 'backup', before = async () => {} } = {}) {
    const image = await hub.image();
    await hub.keys('prices').set('tea', { price: 1, isOffer: true });
    await hub.keys('prices').delete('coffee');
    await hub.keys('prices').set('junk', 0);
    await pass();
    await before();
    await world.value(hub.engine.close());
    const restored = await start(image);
    if (from === 'backup') await restored.proposer.propose({ type: 'skip', to: 100_000 });
    await pass(70_000);
    return restored;
  }
  async function lostValues() {
    const lost = {};
    for await (const { by, conflict } of till.receivers[0].conflicts.list())
      if (by === 'restore') lost[conflict.key] = conflict.target.content ?? 'deleted';
    return lost;
  }
  return { ...parts, connect, lostValues, restore, till, warnings };
}

test.each(['backup', 'disk image'])('they move into conflict records: %s', async (from) => {
  const { connect, lostValues, pass, restore, till, warnings, world } = await openShop();
  await connect();
  await restore({ from, before: async () => till.engine.pause() });
  const whenCurrent = new Set();
  const since = world.clock.wallMs();
  till.engine.on('status', ({ heardAt, state }) => {
    if (state === 'current' && heardAt >= since) whenCurrent.add(JSON.stringify(pricesAt(till)));
  });
  till.engine.resume();
  await pass();
  expect([...whenCurrent]).toEqual([JSON.stringify(BACKED_UP)]);
  const lost = { tea: { price: 1, isOffer: true }, coffee: 'deleted', junk: 0 };
  expect(await lostValues()).toEqual(lost);
  expect(warnings.filter((text) => text.includes('has lost'))).toHaveLength(1);
});

test.each([
  ['does not replicate their namespace', ['shop'], BACKED_UP],
  ['has them too', NAMESPACES, [{ price: 1, isOffer: true }, undefined, 0]],
])('the copies at a device whose second peer %s', async (_, namespaces, expected) => {
  const { connect, restore, till, world } = await openShop();
  const screen = await world.site('screen', { namespaces, peers: ['till'] });
  till.engine.addPeer({ site: 'screen', addresses: ['screen'] });
  await connect();
  await restore();
  expect(pricesAt(till)).toEqual(expected);
  if (namespaces.includes('prices')) expect(pricesAt(screen)).toEqual(expected);
});

test('a second peer that has sent nothing does not keep a device from its hub', async () => {
  const { connect, restore, till } = await openShop();
  till.engine.addPeer({ site: 'screen' });
  await connect();
  await restore();
  expect(pricesAt(till)).toEqual(BACKED_UP);
});

test('a device that is a hub keeps what its own device has written', async () => {
  const { connect, hub, pass, till, world } = await openShop();
  await till.engine.devices.add('scanner', ALL);
  const scanner = await world.site('scanner', { namespaces: NAMESPACES, peers: ['till'] });
  await scanner.keys('prices').set('cake', 4);
  await connect();
  await hub.engine.devices.update('till', { grants: [...GRANTS, ...GRANTS] });
  await pass();
  expect([till, scanner].map((site) => site.get('cake', 'prices'))).toEqual([4, 4]);
});

test('a key comes back although the device has purged its lost deletion', async () => {
  const { connect, restore, till } = await openShop();
  await connect();
  await restore({ before: () => till.purgeTombstones() });
  expect([pricesAt(till), till.status().state]).toEqual([BACKED_UP, 'current']);
});

test('an unsent write stays, and the dropped copies delete nothing later', async () => {
  const { connect, pass, restore, till } = await openShop();
  await till.keys('prices').set('own', 1);
  await connect();
  const restored = await restore();
  expect([pricesAt(till), till.get('own', 'prices')]).toEqual([BACKED_UP, 1]);
  await restored.keys('prices').set('junk', 'again');
  await restored.engine.devices.update('till', ALL);
  await pass();
  for (const site of [restored, till])
    expect(['junk', 'own'].map((key) => site.get(key, 'prices'))).toEqual(['again', 1]);
});

test('an unsent deletion counts although the hub has made and lost the same one', async () => {
  const { connect, hub, pass, restore, till, world } = await openShop();
  await hub.engine.devices.update('till', ALL);
  await connect();
  till.engine.pause();
  await till.keys('prices').delete('coffee');
  await hub.engine.devices.update('till', { grants: GRANTS });
  await restore({
    before: () => {
      till.engine.resume();
      return pass();
    },
  });
  expect(till.status()).toMatchObject({ state: 'syncing', unsent: 1 });
  await world.value(till.engine.discardUnsent('prices'));
  await pass();
  expect([pricesAt(till), till.status().state]).toEqual([BACKED_UP, 'current']);
});

test('a lost write counts after a crash in the middle of its return', async () => {
  const { hub, openTill, pass, start, world } = await openHub();
  await hub.engine.devices.update('till', ALL);
  const till = await openTill();
  await pass();
  const image = await hub.image();
  await till.keys('prices').set('own', 1);
  await till.keys().set('order', 1);
  await pass();
  till.engine.pause();
  await world.value(hub.engine.close());
  const restored = await start(image);
  await restored.proposer.propose({ type: 'skip', to: 100_000 });
  await restored.engine.devices.update('till', { grants: GRANTS });
  till.engine.resume();
  for (let ms = 0; ms < 70_000 && restored.get('order') === undefined; ms += 10) await pass(10);
  const machine = await till.image();
  await world.value(till.engine.close());
  const reopened = await openTill({ machine });
  await pass();
  expect([restored.get('order'), restored.get('own', 'prices')]).toEqual([1, undefined]);
  expect(reopened.status()).toMatchObject({ state: 'syncing', unsent: 1 });
});

test('a key that the device has once written follows the hub too', async () => {
  const { connect, hub, pass, restore, till } = await openShop();
  await hub.engine.devices.update('till', ALL);
  await connect();
  await till.keys('prices').set('tea', { price: 3 });
  await pass();
  await hub.engine.devices.update('till', { grants: GRANTS });
  await restore();
  expect([pricesAt(till), till.status().state]).toEqual([BACKED_UP, 'current']);
});

test('they return if a device that may write brings them back later', async () => {
  const { connect, hub, pass, restore, till, world } = await openShop();
  await hub.engine.devices.add('manager', ALL);
  const manager = await world.site('manager', { namespaces: NAMESPACES, peers: ['hub'] });
  await connect();
  const restored = await restore({ before: async () => manager.engine.pause() });
  expect(pricesAt(till)).toEqual(BACKED_UP);
  manager.engine.resume();
  await pass(10_000);
  for (const site of [restored, till])
    expect(pricesAt(site)).toEqual([{ price: 1, isOffer: true }, undefined, 0]);
});

test('a device follows its hub although it has room for few of the records', async () => {
  const { connect, hub, pass, restore, till } = await openShop({ receiver: { maxConflicts: 20 } });
  await connect();
  const keys = hub.keys('prices');
  await restore({
    before: async () => {
      await Promise.all(Array.from({ length: 100 }, (_, at) => keys.set(`new-${at}`, at)));
      await pass();
    },
  });
  expect([till.machine.siteLog.sizeOf('prices'), till.status().state]).toEqual([2, 'current']);
});

test.each([{ maxConflicts: 20 }, { maxConflictBytes: 2000 }])(
  'no lost value is evicted, and later conflicts still have room: %j',
  async (receiver) => {
    const { connect, hub, lostValues, pass, restore, till } = await openShop({ receiver });
    await connect();
    const setMany = (keys, value) =>
      Promise.all(Array.from({ length: 100 }, (_, at) => keys.set(`new-${at}`, value)));
    const restored = await restore({
      before: async () => {
        await setMany(hub.keys('prices'), 'lost');
        await pass();
      },
    });
    expect(Object.keys(await lostValues())).toHaveLength(103);
    await restored.engine.devices.update('till', ALL);
    await pass();
    till.engine.pause();
    await setMany(till.keys('prices'), 'till');
    await pass();
    await setMany(restored.keys('prices'), 'hub');
    till.engine.resume();
    await pass(70_000);
    expect([till.get('new-99', 'prices'), till.status().state]).toEqual(['hub', 'current']);
    expect(Object.keys(await lostValues())).toHaveLength(103);
    expect(till.machine.siteLog.sizeOf('prices.conflicts')).toBeLessThanOrEqual(
      103 + (receiver.maxConflicts ?? 100),
    );
  },
);
