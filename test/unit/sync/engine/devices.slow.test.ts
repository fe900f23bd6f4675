// A hub and its devices: rights, refused writes, restores and the status of a device.
import { PullStrategy, PushStrategy } from 'coxswain/sync';
import { expect, test, vi } from 'vitest';
import { loadChecksum } from '../../../../src/lib/checksum.ts';
import { MessageCodec } from '../../../../src/sync/codec/message-codec.ts';
import { metadataWrite } from '../../../../src/sync/common/metadata-keys.ts';
import { GRANTS, NAMESPACES, openHub } from '../../../support/sync/open-hub.ts';
import { HOLDS_EARLY_VERSIONS } from '../../../support/sync/sync-world.ts';

test('a discarded write deletes nothing once the grant is widened', async () => {
  const { hub, openTill, pass, world } = await openHub();
  const grants = [{ may: 'write', namespaces: ['*'] }];
  await hub.engine.devices.add('manager', { grants });
  const manager = await world.site('manager', { namespaces: NAMESPACES, peers: ['hub'] });
  manager.engine.pause();
  await manager.keys('prices').set('new', 1);
  const till = await openTill({ peers: [] });
  await till.keys('prices').set('new', 2);
  till.engine.addPeer({ site: 'hub', addresses: ['hub'] });
  await pass();
  await world.value(till.engine.discardUnsent('prices'));
  await pass();
  await hub.engine.devices.update('till', { grants });
  await pass();
  manager.engine.resume();
  await pass();
  expect([hub, manager, till].map((site) => site.get('new', 'prices'))).toEqual([1, 1, 1]);
});

test('a revoked device gets nothing more, not even as a reader', async () => {
  const { hub, openTill, pass, world } = await openHub();
  const till = await openTill();
  await pass();
  const read = () => world.lines.receiveAt('hub', 'till', Buffer.from('{"type":"meet"}'));
  await expect(read()).rejects.toMatchObject({ code: 'ERR_PEER_REFUSED' });
  await hub.engine.devices.remove('till');
  hub.engine.addPeer({ site: 'till' });
  await hub.keys('prices').set('tea', 3);
  await pass();
  expect([till.status().state, till.text()]).toEqual(['refused', '']);
  await expect(read()).rejects.toMatchObject({ code: 'ERR_PEER_REFUSED' });
});

test('an order outside all grants counts as unsent, and prevents a last sync', async () => {
  const { openTill, pass } = await openHub();
  const till = await openTill({ namespaces: ['shop', 'typo'], peers: [] });
  await till.keys('typo').set('order', 1);
  till.engine.addPeer({ site: 'hub', addresses: ['hub'] });
  await till.keys().set('order', 1);
  await pass();
  expect(till.status()).toMatchObject({ state: 'syncing', unsent: 1, lastSyncedAt: 0 });
});

test('a write that is dated ahead stays held once its device is revoked', async () => {
  const { hub, openTill, pass } = await openHub(HOLDS_EARLY_VERSIONS);
  const till = await openTill();
  till.skewMs = hub.machine.settings.maxClockAheadMs + 10_000;
  await till.keys().set('later', 1);
  await pass();
  await hub.engine.devices.remove('till');
  await pass(20_000);
  expect([hub.get('later'), hub.engine.deadLetters.list().length]).toEqual([undefined, 1]);
  expect(till.status().reason).toContain("hub has revoked the device 'till'");
  const add = () => hub.engine.devices.add('till', { grants: GRANTS });
  await expect(add()).rejects.toThrow('has held changes (1)');
  await hub.keys().set('later', 0);
  await hub.engine.deadLetters.drop(hub.engine.deadLetters.list()[0].id, {
    by: 'ann',
    reason: 'stolen',
  });
  await add();
});

test('a restored hub applies no held write until it is resumed', async () => {
  const { hub, openTill, pass, world } = await openHub(HOLDS_EARLY_VERSIONS);
  const till = await openTill();
  till.skewMs = hub.machine.settings.maxClockAheadMs + 10_000;
  await till.keys().set('later', 1);
  await pass();
  const writes = [metadataWrite('restored', { cause: 'hub' })];
  await hub.proposer.propose({ type: 'write', writes });
  await pass(20_000);
  expect([hub.get('later'), hub.engine.deadLetters.list().length]).toEqual([undefined, 1]);
  till.engine.pause();
  await world.value(hub.engine.confirmRestore());
  await pass();
  expect(hub.get('later')).toBe(1);
});

test('a held write stays on the device under a narrowed grant', async () => {
  const { hub, openTill, pass } = await openHub();
  const till = await openTill();
  till.skewMs = hub.machine.settings.maxClockAheadMs + 10_000;
  await till.keys().set('later', 1);
  await pass();
  await hub.engine.devices.update('till', { grants: [{ may: 'read', namespaces: ['*'] }] });
  await pass(20_000);
  expect([hub.get('later'), till.get('later'), till.status().state]).toEqual([1, 1, 'current']);
});

test('a device that only reads does not read what it has received again and again', async () => {
  const { hub, openTill, pass } = await openHub();
  const till = await openTill();
  await pass();
  for (let key = 0; key < 300; key++) await hub.keys('prices').set(`p${key}`, 1);
  await pass();
  const reads = vi.spyOn(till.machine.siteLog, 'after');
  await hub.keys('prices').set('tea', 3);
  await pass();
  expect(till.get('tea', 'prices')).toBe(3);
  expect(reads.mock.calls.filter(([revision]) => revision < 256)).toEqual([]);
});

test('a device tells the two histories of another, restored device apart', async () => {
  const { hub, openTill, pass, world } = await openHub();
  await hub.engine.devices.add('other', { grants: GRANTS });
  const other = await world.site('other', { namespaces: NAMESPACES, peers: ['hub'] });
  const till = await openTill();
  await pass();
  const image = await till.image();
  for (const key of 'abcdefgh') await till.keys().set(key, 'before');
  await pass();
  await world.value(till.engine.close());
  other.engine.pause();
  await other.keys().set('h', 'edited');
  const restored = await openTill({ machine: image, peers: [] });
  await restored.keys().set('new', 'after');
  await world.value(restored.engine.close());
  const online = await openTill({ machine: await restored.image() });
  await pass();
  other.engine.resume();
  await pass(10_000);
  for (const site of [hub, other, online]) {
    expect(['a', 'h', 'new'].map((key) => site.get(key))).toEqual(['before', 'edited', 'after']);
  }
});

test('a device that alone has seen both histories of another tells its restored hub', async () => {
  const { hub, openTill, pass, start, world } = await openHub();
  await hub.engine.devices.add('other', { grants: GRANTS });
  const other = await world.site('other', { namespaces: NAMESPACES, peers: ['hub'] });
  const till = await openTill();
  await till.keys().set('early', 1);
  await pass();
  const [hubImage, tillImage] = [await hub.image(), await till.image()];
  // The till's line grows at the other device, which keeps no key to send back.
  await till.keys().set('lost', 1);
  await pass();
  await hub.keys().delete('lost');
  await pass();
  await other.proposer.propose({ type: 'compact', revision: other.machine.revision });
  await pass(130_000);
  for (const { engine } of [hub, till]) await world.value(engine.close());
  await start(hubImage);
  await pass(130_000);
  const restored = await openTill({ machine: tillImage });
  await restored.keys().set('new', 2);
  await pass(130_000);
  expect([other.get('new'), other.status().state]).toEqual([2, 'current']);
});

test.each([0, 6])(
  'an order survives if hub and till are restored, %i starts later',
  async (starts) => {
    const { hub, openTill, pass, start, world } = await openHub();
    await hub.engine.devices.add('other', { grants: GRANTS });
    const other = await world.site('other', { namespaces: NAMESPACES, peers: ['hub'] });
    let till = await openTill();
    await till.keys().set('early', 1);
    await pass();
    const [hubImage, tillImage] = [await hub.image(), await till.image()];
    for (let count = 0; count < starts; count++) {
      await world.value(till.engine.close());
      till = await openTill({ machine: till.machine });
      await till.keys().set('early', 1);
    }
    await till.keys().set('lost', 1);
    await pass();
    for (const { engine } of [hub, till]) await world.value(engine.close());
    const restoredHub = await start(hubImage);
    await pass(70_000);
    expect(restoredHub.get('lost')).toBe(1);
    const restored = await openTill({ machine: tillImage, peers: [] });
    for (let count = 0; count < 20; count++) await restored.keys().set('new', 2);
    restored.engine.addPeer({ site: 'hub', addresses: ['hub'] });
    await pass(70_000);
    for (const site of [restoredHub, other, restored]) {
      expect([site.get('lost'), site.get('new')]).toEqual([1, 2]);
    }
  },
);

test('a hub warns once of a missing grant', async () => {
  const { hub, openTill, pass, warnings, world } = await openHub();
  const count = (text) => warnings.filter((each) => each.includes(text)).length;
  await hub.engine.devices.add('other', { grants: GRANTS });
  await world.site('other', { namespaces: [...NAMESPACES, 'notes'], peers: ['hub'] });
  await openTill();
  await pass();
  await hub.keys('prices').set('tea', 3);
  await pass();
  expect(count('was not granted')).toBe(1);
});

test('a key that a device has only as a dead letter does not count as deleted', async () => {
  const { hub, pass, start, world } = await openHub();
  await hub.keys().set('order', 1);
  const image = await hub.image();
  await hub.keys().set('order', 2);
  const till = await world.unstarted('till', {
    namespaces: NAMESPACES,
    peers: ['hub'],
    ...HOLDS_EARLY_VERSIONS,
  });
  till.skewMs = -86_400_000;
  await world.value(till.engine.start());
  await pass();
  expect(till.status().deadLetters).toBe(1);
  await world.value(hub.engine.close());
  const restored = await start(image);
  await pass(70_000);
  expect(restored.get('order')).toBe(1);
});

test('a restored hub gets its orders back, and its devices get its prices', async () => {
  const { hub, openTill, pass, start, world } = await openHub();
  await hub.keys('prices').set('tea', 3);
  const till = await openTill();
  await pass();
  const image = await hub.image();
  await hub.keys('prices').set('tea', 4);
  await hub.keys().set('note', 1);
  await till.keys().set('order', 1);
  await pass();
  await world.value(hub.engine.close());
  const restored = await start(image);
  till.engine.resume();
  await pass(10_000);
  for (const site of [restored, till])
    expect([site.get('note'), site.get('order')]).toEqual([1, 1]);
  expect([restored, till].map((site) => site.get('tea', 'prices'))).toEqual([3, 3]);
  await restored.keys('prices').set('tea', 5);
  await pass();
  expect([till.get('tea', 'prices'), till.status().state]).toEqual([5, 'current']);
});

test('the status shows the first copy, and survives a start without a network', async () => {
  const { hub, openTill, pass, world } = await openHub(HOLDS_EARLY_VERSIONS);
  for (const key of 'abcde') await hub.keys('prices').set(key, 1);
  const strategies = [new PushStrategy(), new PullStrategy({ batchSize: 2 })];
  const till = await world.unstarted('till', {
    namespaces: NAMESPACES,
    peers: [{ site: 'hub', addresses: ['hub'], strategies }],
  });
  const copies = new Set();
  till.engine.on('status', ({ copy }) => copy && copies.add(`${copy.done}/${copy.total}`));
  await world.value(till.engine.start());
  await pass();
  expect([...copies]).toEqual(['0/5', '2/5', '4/5', '5/5']);
  till.skewMs = 86_400_000;
  await till.keys().set('tomorrow', 1);
  await pass(30_000);
  const { clockOffsetMs, lastSyncedAt } = till.status();
  expect(lastSyncedAt).toBeGreaterThan(0);
  await world.value(till.engine.close());
  world.lines.cut('till');
  const again = await openTill({ machine: till.machine });
  await again.keys().set('offline', 1);
  expect(again.status()).toMatchObject({
    unsent: 1,
    held: 1,
    isComplete: true,
    lastSyncedAt,
    clockOffsetMs,
  });
});

test('a device cannot invent the history of one that has yet to call', async () => {
  const { hub, openTill, pass, world } = await openHub();
  await hub.engine.devices.add('new', { grants: GRANTS });
  const codec = new MessageCodec(await loadChecksum());
  world.lines.onRequest = ({ bytes }) => {
    const request = codec.decodeRequest(bytes);
    const lines = { ...request.header.lines, 'new@1': { head: 9, runs: [[0, '', 0]] } };
    return codec.encode({ ...request, header: { ...request.header, lines, wantsLines: ['new'] } });
  };
  await (await openTill()).keys().set('order', 1);
  await pass();
  expect([hub.get('order'), hub.machine.siteLog.epochsOf('new')]).toEqual([1, []]);
});

const FAR = 1_000_000;
const inBatch =
  (change) =>
  ({ batch }, ids) =>
    batch && Object.assign(batch, change(batch, ids));
const CLAIMS = {
  'a vector': inBatch((_, { north }) => ({ versionVector: { [north]: FAR } })),
  knowledge: inBatch((_, { north }) => ({
    knowledge: [
      ['north', { [north]: FAR }],
      ['shop', { [north]: FAR }],
    ],
  })),
  'an empty page': inBatch((_, { hub }) => ({
    page: {
      namespace: 'north',
      afterKey: '',
      same: [],
      versionVector: { [hub]: FAR },
      revision: 1,
    },
  })),
  'a scan position': inBatch(({ next }) => ({
    next: { ...next, scan: { namespace: 'north', afterKey: '' } },
  })),
  'a key elsewhere': inBatch(({ versions }) => ({
    versions: versions.map((each) => ({ ...each, namespace: 'north' })),
  })),
  "another device's head": inBatch(({ heads }, { lines, north }) => ({
    heads: { ...heads, [north]: { ...lines[north], head: FAR } },
  })),
  "the hub's head": ({ header }, { hub, lines }) =>
    Object.assign(header.lines, { [hub]: { ...lines[hub], head: FAR } }),
  'more namespaces': ({ header }) =>
    Object.assign(header, { namespaces: ['.sync', 'north', 'shop'] }),
};

test.each(Object.entries(CLAIMS))('a device that claims %s harms no other', async (_, claim) => {
  const { hub, openTill, pass, world } = await openHub();
  await hub.keys('north').set('private', 1);
  await hub.engine.devices.add('north', { grants: [{ may: 'write', namespaces: ['*'] }] });
  const north = await world.site('north', { namespaces: ['north', 'shop'], peers: ['hub'] });
  await north.keys('north').set('before', 1);
  await pass();
  const { lineage, site } = hub.machine.siteLog;
  const ids = { hub: site, north: north.machine.siteLog.site, lines: lineage.lines };
  const codec = new MessageCodec(await loadChecksum());
  let seen = '';
  world.lines.onRequest = ({ bytes, from }) => {
    const request = codec.decodeRequest(bytes);
    if (from === 'till') claim(request, ids);
    return codec.encode(request);
  };
  world.lines.onResponse = ({ bytes, from }) => {
    if (from === 'till') seen += Buffer.from(bytes);
    return bytes;
  };
  const till = await openTill();
  await till.keys().set('south', 1);
  await pass(200);
  await world.value(till.engine.close());
  for (const namespace of ['north', 'shop']) await north.keys(namespace).set('after', 1);
  await pass();
  for (const each of [hub, north]) {
    expect(['private', 'before', 'after', 'south'].map((key) => each.get(key, 'north'))).toEqual([
      1,
      1,
      1,
      undefined,
    ]);
    expect([each.get('after'), each.machine.siteLog.site]).toEqual([1, ids[each.name]]);
  }
  expect(seen).not.toMatch(/private|sha256/);
});

test('two members of a device start together with another namespace', async () => {
  const { openTill, pass, world } = await openHub();
  const till = await openTill({ namespaces: ['shop'] });
  await pass();
  await world.value(till.engine.close());
  const commit = () => new Promise((resolve) => world.clock.after(5, resolve));
  const proposer = (own) => ({ ...own, propose: (all) => commit().then(() => own.propose(all)) });
  const options = { namespaces: NAMESPACES, peers: ['hub'], machine: till.machine, proposer };
  const members = [await world.unstarted('till', options), await world.unstarted('till', options)];
  await world.value(Promise.all(members.map(({ engine }) => engine.start())));
  await pass();
  expect(members.map(({ engine }) => engine.mayWrite('prices'))).toEqual([false, false]);
});

test('a device counts and discards a deletion that has beaten a read-only key', async () => {
  const { hub, pass, world } = await openHub();
  await hub.keys('prices').set('tea', 3);
  await pass();
  const till = await world.unstarted('till', { namespaces: NAMESPACES, peers: ['hub'] });
  await till.keys('prices').set('tea', 0);
  await till.keys('prices').delete('tea');
  await world.value(till.engine.start());
  await pass();
  expect(till.status()).toMatchObject({ state: 'syncing', unsent: 1 });
  await world.value(till.engine.discardUnsent('prices'));
  await pass();
  expect([till.get('tea', 'prices'), till.status().state]).toEqual([3, 'current']);
});
