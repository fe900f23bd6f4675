// What a hub refuses its operator and its devices, and how it says so.
import { resolvers } from 'coxswain/conflicts';
import { KvMachine } from 'coxswain/kv';
import { ConsistencyChecker, PushStrategy } from 'coxswain/sync';
import { expect, test } from 'vitest';
import { loadChecksum } from '../../../../src/lib/checksum.ts';
import { MessageCodec } from '../../../../src/sync/codec/message-codec.ts';
import { DeviceSession } from '../../../../src/sync/peers/device-session.ts';
import { GRANTS, NAMESPACES, openHub } from '../../../support/sync/open-hub.ts';

const refusal = (code, text) => ({ code, message: expect.stringContaining(text) });

test('no grant names the conflict records of a namespace', async () => {
  const { devices } = (await openHub()).hub.engine;
  const grants = [{ may: 'read', namespaces: ['shop.conflicts'] }];
  await expect(devices.update('till', { grants })).rejects.toMatchObject(
    refusal('ERR_INVALID_OPTION', 'cannot replicate "shop.conflicts"'),
  );
  expect(await devices.list()).toMatchObject([{ grants: GRANTS }]);
});

test('a device gets a ninth secret only once the earlier ones are retired', async () => {
  const { devices } = (await openHub()).hub.engine;
  for (let count = 1; count < 8; count++) await devices.rotateSecret('till');
  await expect(devices.rotateSecret('till')).rejects.toThrow('has 8 secrets');
  await devices.retireSecrets('till');
  await devices.rotateSecret('till');
  expect(await devices.list()).toMatchObject([{ secrets: 2 }]);
});

test('removePeer does not take the place of a revocation', async () => {
  const { engine } = (await openHub()).hub;
  expect(() => engine.removePeer('till')).toThrow('revoke it with devices.remove');
  expect(engine.peers()).toMatchObject([{ site: 'till' }]);
});

test('a device with too many namespaces is refused, and its hub warns once', async () => {
  const namespaces = ['shop', ...Array.from({ length: 256 }, (_, at) => `shop-${at}`)];
  const text = 'replicates 257 namespaces; the limit is 256';
  const { hub, openTill, pass, warnings } = await openHub();
  const till = await openTill({ namespaces });
  await till.keys().set('order', 1);
  await pass(130_000);
  expect(till.status()).toMatchObject({ state: 'refused', reason: expect.stringContaining(text) });
  expect(hub.get('order')).toBeUndefined();
  expect(warnings.filter((each) => each.includes(text))).toHaveLength(1);
});

test("a device cannot push a batch from another site's log", async () => {
  const { hub, openTill, pass, world } = await openHub();
  const till = await openTill();
  await pass();
  const codec = new MessageCodec(await loadChecksum());
  world.lines.onRequest = ({ bytes }) => {
    const request = codec.decodeRequest(bytes);
    if (request.type === 'push') request.batch.next.cursor.site = 'north@1';
    return codec.encode(request);
  };
  await till.keys().set('order', 1);
  await pass();
  expect(till.status().reason).toContain('not from its own log');
  expect(hub.get('order')).toBeUndefined();
});

test('a device cannot run a consistency check, which would show it every namespace', async () => {
  const { openTill, pass, world } = await openHub();
  const { engine } = await openTill();
  await pass();
  await using checker = new ConsistencyChecker({ engine, clock: world.clock });
  await expect(world.value(checker.check('hub'))).rejects.toMatchObject(
    refusal('ERR_PEER_REFUSED', 'may only pull and push'),
  );
});

test('a batch is not stored if its grant is withdrawn while the resolver decides', async () => {
  const { pass, world } = await openHub();
  const withdraw = async () => {
    await office.engine.devices.update('van', { grants: [{ may: 'read', namespaces: ['shop'] }] });
    return { type: 'source' };
  };
  const resolver = resolvers.custom('slow', withdraw, { deterministic: false });
  const office = await world.site('office', { receiver: { resolver } });
  await office.engine.devices.add('van', { grants: GRANTS });
  const peers = [{ site: 'office', addresses: ['office'], strategies: [new PushStrategy()] }];
  const van = await world.site('van', { peers });
  await pass();
  for (const site of [office, van]) await site.keys().set('k', site.name);
  await pass();
  expect(await office.engine.devices.list()).toMatchObject([{ grants: [{ may: 'read' }] }]);
  expect(office.get('k')).toBe('office');
});

test('waitFor does not resolve while an order lacks a grant', async () => {
  const { hub, openTill, pass, world } = await openHub();
  const till = await openTill({ namespaces: ['shop', 'north'] });
  await till.keys('north').set('order', 1);
  await pass();
  const wait = () => world.value(till.engine.waitFor('hub'));
  await expect(wait()).rejects.toMatchObject({ code: 'ERR_TIMEOUT' });
  await hub.engine.devices.update('till', { grants: [{ may: 'write', namespaces: ['*'] }] });
  await wait();
  expect(hub.get('order', 'north')).toBe(1);
});

test('a device may report 16 restores within any hour', async () => {
  const device = new DeviceSession((await KvMachine.create()).siteLog, 'till');
  for (let ms = 0; ms < 16; ms++) device.countRestore(ms);
  expect(() => device.countRestore(3_599_999)).toThrow('16 restores within an hour');
  device.countRestore(3_600_000);
  expect(() => device.countRestore(3_600_000)).toThrow('16 restores within an hour');
});

test('a device may make its hub create 2,000 receivers', async () => {
  const device = new DeviceSession((await KvMachine.create()).siteLog, 'till');
  for (let count = 0; count < 2000; count++) device.countNewNamespace();
  expect(() => device.countNewNamespace()).toThrow('may open no more');
});

test('a discarded write returns to its device if another device delivers it later', async () => {
  const { hub, openTill, pass, world } = await openHub();
  await hub.engine.devices.add('manager', { grants: [{ may: 'write', namespaces: ['*'] }] });
  const till = await openTill({ peers: ['manager'] });
  const manager = await world.site('manager', { namespaces: NAMESPACES, peers: ['till'] });
  await till.keys('prices').set('tea', 3);
  await pass();
  till.engine.removePeer('manager');
  manager.engine.removePeer('till');
  till.engine.addPeer({ site: 'hub', addresses: ['hub'] });
  await pass();
  await world.value(till.engine.discardUnsent('prices'));
  await pass();
  expect([till.get('tea', 'prices'), till.status().state]).toEqual([undefined, 'current']);
  manager.engine.addPeer({ site: 'hub', addresses: ['hub'] });
  await pass();
  expect([hub, till].map((site) => site.get('tea', 'prices'))).toEqual([3, 3]);
});
