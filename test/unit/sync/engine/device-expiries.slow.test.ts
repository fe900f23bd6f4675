// Keys with a TTL, in a namespace that their device may only read.
import { expect, test, vi } from 'vitest';
import { GRANTS, NAMESPACES, openHub } from '../../../support/sync/open-hub.ts';

function expireKeys(world, { machine, machineVersion, term }) {
  machine.tick({ index: 0, term, timeMs: world.clock.wallMs(), machineVersion, random: () => 0 });
}

test('an unsent write that has expired counts until it is discarded', async () => {
  const { hub, openTill, pass, world } = await openHub();
  await hub.keys('prices').set('tea', 3);
  await hub.engine.devices.update('till', { grants: [{ may: 'write', namespaces: ['*'] }] });
  const till = await openTill();
  await pass();
  till.engine.pause();
  await till.keys('prices').set('tea', 0, { ttlMs: 1000 });
  await hub.engine.devices.update('till', { grants: GRANTS });
  await pass();
  expireKeys(world, till);
  expect(till.get('tea', 'prices')).toBeUndefined();
  till.engine.resume();
  await pass();
  expect(till.status()).toMatchObject({ state: 'syncing', unsent: 1 });
  await world.value(till.engine.discardUnsent('prices'));
  await pass();
  expect(till.get('tea', 'prices')).toBe(3);
});

test("a device's key expires everywhere after its grant was narrowed", async () => {
  const { hub, openTill, pass, world } = await openHub();
  const till = await openTill();
  await till.keys().set('session', 1, { ttlMs: 5000 });
  await till.keys().set('order', 1);
  await pass();
  await hub.engine.devices.update('till', { grants: [{ may: 'read', namespaces: ['*'] }] });
  await pass();
  expireKeys(world, till);
  await pass();
  for (const site of [hub, till]) {
    expect([site.get('session'), site.get('order')]).toEqual([undefined, 1]);
  }
  expect(till.status().state).toBe('current');
  await pass(70_000);
  for (const site of [hub, till]) {
    await site.purgeTombstones();
    expect(site.latest('session')).toBeUndefined();
  }
});

test('an expiry does not count as unsent after a user of the hub has deleted the key', async () => {
  const { hub, openTill, pass, world } = await openHub();
  const till = await openTill();
  await till.keys().set('session', 1, { ttlMs: 5000 });
  await pass();
  await hub.engine.devices.update('till', { grants: [{ may: 'read', namespaces: ['*'] }] });
  till.engine.pause();
  await pass();
  expireKeys(world, till);
  await pass();
  await hub.keys().delete('session');
  till.engine.resume();
  await pass();
  expect(till.status()).toMatchObject({ state: 'current', unsent: 0 });
});

test.each(['TTL', 'lease'])(
  'a key with a %s ends although its deletion is undone',
  async (kind) => {
    const { hub, openTill, pass, start, world } = await openHub();
    const till = await openTill();
    const lease = await till.keys().grant(600_000);
    await till.keys().set('session', 1, kind === 'TTL' ? { ttlMs: 5000 } : { lease });
    await pass();
    await hub.engine.devices.update('till', { grants: [{ may: 'read', namespaces: ['*'] }] });
    till.engine.pause();
    await pass();
    expireKeys(world, till);
    await till.keys().revoke(lease);
    await pass();
    expect(till.get('session')).toBeUndefined();
    const image = await hub.image();
    await hub.keys().delete('session');
    till.engine.resume();
    await pass();
    await world.value(hub.engine.close());
    const restored = await start(image);
    await restored.proposer.propose({ type: 'skip', to: 100_000 });
    await pass(70_000);
    expireKeys(world, till);
    await pass();
    expect([restored.get('session'), till.get('session')]).toEqual([undefined, undefined]);
    expect(till.status()).toMatchObject({ state: 'current', unsent: 0 });
  },
);

test("a reader's deletion does not pass for an expiry once it has met a conflict", async () => {
  const { hub, openTill, pass, world } = await openHub();
  await hub.engine.devices.add('office', { grants: GRANTS });
  const office = await world.site('office', { namespaces: NAMESPACES, peers: ['hub'] });
  const till = await openTill();
  await pass();
  office.engine.pause();
  await office.keys().set('session', 'older');
  await pass();
  await till.keys().set('session', 'newer', { ttlMs: 600_000 });
  await pass();
  till.engine.pause();
  await pass();
  office.engine.resume();
  await pass();
  await hub.engine.devices.update('till', { grants: [{ may: 'read', namespaces: ['*'] }] });
  await till.keys().delete('session');
  till.engine.resume();
  await pass(70_000);
  expect([hub.get('session'), till.status().unsent]).toEqual(['newer', 1]);
});

test.each([
  ['old', 'new'],
  [{ items: 1 }, { items: 2 }],
])('an expiry that the hub repeats spares an unseen write: %j', async (first, second) => {
  const { hub, openTill, pass, world } = await openHub();
  await hub.engine.devices.add('other', { grants: GRANTS });
  const other = await world.site('other', { namespaces: NAMESPACES, peers: ['hub'] });
  const till = await openTill();
  await till.keys().set('cart', first, { ttlMs: 5000 });
  await pass();
  await hub.engine.devices.update('till', { grants: [{ may: 'read', namespaces: ['*'] }] });
  other.engine.pause();
  await other.keys().set('cart', second);
  await pass();
  expireKeys(world, till);
  await pass();
  expect(hub.get('cart')).toBeUndefined();
  other.engine.resume();
  await pass();
  for (const site of [hub, till, other]) expect(site.get('cart')).toEqual(second);
});

/** A device that may only read is about to report that its keys have expired. */
async function withExpiredKeys(count) {
  const { hub, openTill, pass, world } = await openHub();
  const till = await openTill();
  for (let at = 0; at < count; at++) await till.keys().set(`session-${at}`, 1, { ttlMs: 5000 });
  await pass();
  await hub.engine.devices.update('till', { grants: [{ may: 'read', namespaces: ['*'] }] });
  await pass();
  expireKeys(world, till);
  return { hub, pass };
}

test("the hub deletes a former writer's expired keys in one command", async () => {
  const { hub, pass } = await withExpiredKeys(50);
  const propose = vi.spyOn(hub.proposer, 'propose');
  await pass();
  expect(propose.mock.calls.filter(([{ by }]) => by === 'expiry')).toHaveLength(1);
  expect(hub.get('session-49')).toBeUndefined();
});

test('a revocation that overtakes the report of an expiry keeps the key', async () => {
  const { hub, pass } = await withExpiredKeys(1);
  const propose = hub.proposer.propose.bind(hub.proposer);
  vi.spyOn(hub.proposer, 'propose').mockImplementation(async (command) => {
    if (command.by === 'expiry') await hub.engine.devices.remove('till');
    return propose(command);
  });
  await pass();
  expect([await hub.engine.devices.list(), hub.get('session-0')]).toEqual([[], 1]);
});

test.each(['online', { isOnline: true }])(
  "the end of a device's lease deletes %j everywhere after its grant was narrowed",
  async (value) => {
    const { hub, openTill, pass, warnings } = await openHub();
    const till = await openTill();
    const lease = await till.keys().grant(600_000);
    await till.keys().set('presence', value, { lease });
    await pass();
    await hub.engine.devices.update('till', { grants: [{ may: 'read', namespaces: ['*'] }] });
    await pass();
    await till.keys().revoke(lease);
    await pass();
    expect([hub.get('presence'), till.get('presence')]).toEqual([undefined, undefined]);
    expect([till.status().state, warnings]).toEqual(['current', []]);
  },
);

// The hub cannot tell that such a key has a lease, and takes no other deletion from a reader.
test('the hub warns of the end of a lease that it does not repeat', async () => {
  const { hub, openTill, pass, warnings } = await openHub();
  const till = await openTill();
  const lease = await till.keys().grant(600_000);
  await pass();
  till.engine.pause();
  await pass();
  await hub.keys().set('presence', { room: 1 });
  await till.keys().set('presence', { isOnline: true }, { lease });
  till.engine.resume();
  await pass();
  await hub.engine.devices.update('till', { grants: [{ may: 'read', namespaces: ['*'] }] });
  await pass();
  await till.keys().revoke(lease);
  await pass();
  expect([hub.get('presence'), till.get('presence')]).toEqual([
    { isOnline: true, room: 1 },
    undefined,
  ]);
  expect(warnings).toEqual([expect.stringContaining('keys that it may only read')]);
  await hub.engine.devices.update('till', { grants: GRANTS });
  await pass();
  expect([hub.get('presence'), till.status().state]).toEqual([undefined, 'current']);
});
