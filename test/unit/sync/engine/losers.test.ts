// A write that loses a conflict reaches the peers of the site that has decided it.
import { ConflictStore, PullStrategy, PushStrategy } from 'coxswain/sync';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { loadChecksum } from '../../../../src/lib/checksum.ts';
import { MessageCodec } from '../../../../src/sync/codec/message-codec.ts';
import { conflictRecords } from '../../../../src/sync/conflict-records/stored-conflict.ts';
import { openHub } from '../../../support/sync/open-hub.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const codec = new MessageCodec(await loadChecksum());

let world: SyncWorld;
beforeEach(() => {
  world = new SyncWorld({ hasTerms: true });
});
afterEach(async () => void (await world.close()));

const onDemand = (site) => ({ site, addresses: [site], strategies: [] });
const compact = ({ machine, proposer }) =>
  proposer.propose({ type: 'compact', revision: machine.revision });

function run({ engine }, direction, peer, on = world) {
  return on.value(
    engine.tasks.done(engine.tasks.start(peer, direction === 'both' ? {} : { direction }).id),
  );
}

async function recordsAt({ proposer }) {
  const records = [];
  for await (const each of new ConflictStore({ proposer, namespace: 'shop' }).list())
    records.push(each);
  return records;
}

async function losersAt(site) {
  return (await recordsAt(site)).map(({ conflict, outcome }) => {
    return conflict[outcome === 'source' ? 'target' : 'source'].content;
  });
}

/** The write of `loser` loses at its own site, before that site has sent anything. */
async function loseAtHome(
  loser,
  winner,
  { keys = ['k'], on = world, value = (text) => text } = {},
) {
  await run(loser, 'both', winner.name, on);
  for (const site of [loser, winner]) {
    for (const key of keys) await site.keys().set(key, value(`${site.name} ${key}`));
    await on.clock.advance(10);
  }
  await run(loser, 'pull', winner.name, on);
  expect(await losersAt(winner)).toEqual([]);
}

async function pair(ofEu = {}) {
  const us = await world.site('us', { peers: [onDemand('eu')] });
  return { us, eu: await world.site('eu', { peers: [onDemand('us')], ...ofEu }) };
}

test.each([
  ['its log', async () => undefined],
  ['a scan', compact],
])('a site is current only once its peer has got the loser from %s', async (_, prepare) => {
  const { eu, us } = await pair();
  await loseAtHome(us, eu);
  await prepare(us);
  expect(us.status().state).toBe('syncing');
  await run(us, 'push', 'eu');
  expect(await recordsAt(eu)).toMatchObject([
    { decidedIn: 'us', hasLoser: true, isSuperseded: true },
  ]);
  expect([await losersAt(eu), eu.get('k')]).toEqual([['us k'], 'eu k']);
  await run(eu, 'both', 'us');
  expect(await losersAt(us)).toEqual(['us k']);
});

test('a scan in small batches sends each loser, and a later scan none again', async () => {
  const { eu, us } = await pair();
  const keys = [...'abcde'];
  await loseAtHome(us, eu, { keys });
  const sent = [];
  world.lines.onResponse = ({ bytes, to }) => {
    if (to === 'us') sent.push(...(codec.decodeResponse(bytes).batch?.versions ?? []));
    return bytes;
  };
  eu.engine.removePeer('us');
  eu.engine.addPeer({ ...onDemand('us'), strategies: [new PullStrategy({ batchSize: 2 })] });
  for (const round of [1, 2]) {
    eu.engine.pause();
    await world.clock.advance(1000);
    await us.keys().set('round', round);
    await compact(us);
    eu.engine.resume();
    await world.clock.until(() => eu.get('round') === round && eu.status().isComplete);
  }
  expect((await losersAt(eu)).sort()).toEqual(keys.map((key) => `us ${key}`));
  expect(sent.filter(({ namespace }) => namespace === 'shop.conflicts')).toHaveLength(5);
});

test('each of several losers of one key arrives', async () => {
  const { eu, us } = await pair();
  await run(us, 'both', 'eu');
  for (const round of [1, 2, 3]) {
    for (const site of [us, eu]) {
      await site.keys().set('k', `${site.name} ${round}`);
      await world.clock.advance(10);
    }
    await run(us, 'pull', 'eu');
  }
  await run(us, 'push', 'eu');
  expect((await losersAt(eu)).sort()).toEqual(['us 1', 'us 2', 'us 3']);
});

test('in a ring, every site has a conflict once, and all sites come to rest', async () => {
  const names = ['ap', 'eu', 'sa', 'us'];
  const sites = [];
  for (const [at, name] of names.entries()) {
    const site = await world.site(name, { peers: [names.at(at - 1), names[(at + 1) % 4]] });
    sites.push(site);
  }
  await world.agree();
  await Promise.all(sites.slice(0, 2).map((site) => site.keys().set('k', site.name)));
  await world.agree();
  await world.clock.advance(120_000);
  const revisions = sites.map(({ machine }) => machine.revision);
  for (const site of sites) expect(await losersAt(site)).toEqual(['ap']);
  await world.clock.advance(120_000);
  expect(sites.map(({ machine }) => machine.revision)).toEqual(revisions);
});

test('a record that was deleted does not come back with a scan', async () => {
  const { eu, us } = await pair();
  await loseAtHome(us, eu);
  await run(us, 'push', 'eu');
  await eu.keys('shop.conflicts').delete((await recordsAt(eu))[0].id);
  const [stored] = us.machine.siteLog.behind('shop.conflicts', '');
  expect((await eu.receivers[0].losers.plan([stored], {})).writes).toEqual([]);
});

test('the loser of a record that is longer than a value travels alone', async () => {
  const { eu, us } = await pair();
  const value = (text) => text.padEnd(3_000_000, '.');
  await loseAtHome(us, eu, { value });
  await run(us, 'push', 'eu');
  const losers = await losersAt(eu);
  expect([losers.length, losers[0] === value('us k')]).toEqual([1, true]);
});

test('the hub gets the losers of a device, and sends them to no other device', async () => {
  const { hub, openTill, pass, world: on } = await openHub();
  await hub.engine.devices.add('other', { grants: [{ may: 'read', namespaces: ['shop'] }] });
  const other = await on.site('other', { peers: ['hub'] });
  const till = await openTill({ peers: [onDemand('hub')] });
  await loseAtHome(till, hub, { on });
  till.engine.removePeer('hub');
  till.engine.addPeer({ ...onDemand('hub'), strategies: [new PushStrategy()] });
  await on.value(till.engine.waitFor('hub'));
  expect(await losersAt(hub)).toEqual(['till k']);
  await pass();
  expect([other.get('k'), await losersAt(other)]).toEqual(['hub k', []]);
});

/** The write of the till loses at the hub, against that of another device. */
async function loseAtHub() {
  const parts = await openHub();
  const { hub, openTill, pass, world: on } = parts;
  const open = async (name) => {
    await hub.engine.devices.add(name, { grants: [{ may: 'write', namespaces: ['shop'] }] });
    return on.site(name, { peers: ['hub'] });
  };
  const [winner, other] = [await open('winner'), await open('other')];
  const till = await openTill({ peers: [onDemand('hub')] });
  await run(till, 'both', 'hub', on);
  await pass();
  const image = await hub.image();
  winner.engine.pause();
  for (const site of [till, winner]) {
    await site.keys().set('k', `${site.name} k`);
    await pass(10);
  }
  await run(till, 'push', 'hub', on);
  winner.engine.removePeer('hub');
  winner.engine.addPeer(onDemand('hub'));
  await run(winner, 'push', 'hub', on);
  expect(await losersAt(hub)).toEqual(['till k']);
  const connect = async () => {
    for (const { engine } of [till, winner]) {
      engine.removePeer('hub');
      engine.addPeer({ site: 'hub', addresses: ['hub'] });
    }
    await pass();
  };
  return { ...parts, connect, image, other, till, winner };
}

test.each([
  ['its log', async () => undefined],
  ['a scan', compact],
])('a hub sends a record from %s to its two writers, who return it', async (_, prepare) => {
  const { connect, hub, image, other, pass, start, till, winner, world: on } = await loseAtHub();
  await prepare(hub);
  await connect();
  const losers = await Promise.all([till, winner, other].map(losersAt));
  expect(losers).toEqual([['till k'], ['till k'], []]);
  await on.value(hub.engine.close());
  const restored = await start(image);
  await pass(70_000);
  expect([restored.get('k'), await losersAt(restored)]).toEqual(['winner k', ['till k']]);
});

test('a scan of a device returns a record to its restored hub', async () => {
  const { connect, hub, image, pass, start, till, winner, world: on } = await loseAtHub();
  await connect();
  await on.value(hub.engine.close());
  for (const site of [till, winner]) await compact(site);
  const restored = await start(image);
  await pass(70_000);
  expect(await losersAt(restored)).toEqual(['till k']);
});

/** Deletes the key and its records, and purges them. */
async function eraseAt(hub, pass) {
  await hub.keys().delete('k');
  for (const { id } of await recordsAt(hub)) await hub.keys('shop.conflicts').delete(id);
  await pass();
  await hub.proposer.propose({ type: 'erase' });
  await hub.purgeTombstones();
}

const mayWrite = (...namespaces) => ({
  grants: [
    { may: 'read', namespaces: ['*'] },
    { may: 'write', namespaces },
  ],
});

test('a device does not return a record that its hub has erased', async () => {
  const { connect, hub, pass, till } = await loseAtHub();
  await connect();
  await eraseAt(hub, pass);
  for (const namespace of ['prices', 'shop']) {
    await hub.engine.devices.update('till', mayWrite(namespace));
    await pass();
  }
  expect([await losersAt(hub), till.status().state]).toEqual([[], 'current']);
});

test.each([
  ['another namespace becomes writable', [mayWrite('prices', 'shop')]],
  ['another namespace is shared', [{ grants: mayWrite('shop').grants.slice(1) }, mayWrite('shop')]],
  ['its namespace becomes writable again', [mayWrite('prices'), mayWrite('shop')]],
  [
    'its namespace is shared again',
    [{ grants: mayWrite('prices').grants.slice(1) }, mayWrite('shop')],
  ],
])('a hub does not take the erased record of a device again when %s', async (_, changes) => {
  const { hub, openTill, pass, world: on } = await openHub();
  const till = await openTill({ peers: [onDemand('hub')] });
  await loseAtHome(till, hub, { on });
  till.engine.removePeer('hub');
  till.engine.addPeer({ site: 'hub', addresses: ['hub'] });
  await pass();
  expect(await losersAt(hub)).toEqual(['till k']);
  await eraseAt(hub, pass);
  for (const grants of changes) {
    await hub.engine.devices.update('till', grants);
    if (till.engine.mayWrite('shop')) await till.keys().set('other', grants);
    await pass();
  }
  expect([await losersAt(hub), till.status().state]).toEqual([[], 'current']);
});

test('a new grant brings the skipped record, and not the erased one before it', async () => {
  const { hub, openTill, pass, world: on } = await openHub();
  const till = await openTill({ peers: [onDemand('hub')] });
  await loseAtHome(till, hub, { on });
  await run(till, 'push', 'hub', on);
  await eraseAt(hub, pass);
  await loseAtHome(till, hub, { on, keys: ['later'] });
  await hub.engine.devices.update('till', mayWrite('prices'));
  till.engine.removePeer('hub');
  till.engine.addPeer({ site: 'hub', addresses: ['hub'] });
  await pass();
  expect(await losersAt(hub)).toEqual([]);
  await hub.engine.devices.update('till', mayWrite('shop'));
  await pass();
  expect([await losersAt(hub), till.status().state]).toEqual([['till later'], 'current']);
});

test('a writer that may no longer read the namespace gets no record', async () => {
  const { connect, hub, till, world: on } = await loseAtHub();
  await hub.engine.devices.update('till', { grants: [{ may: 'read', namespaces: ['prices'] }] });
  let seen = '';
  on.lines.onResponse = ({ bytes, from }) => {
    if (from === 'till') seen += Buffer.from(bytes);
    return bytes;
  };
  await connect();
  expect([await losersAt(till), seen.includes('winner k')]).toEqual([[], false]);
});

test('a loser in a namespace that has become read-only is sent with the next grant', async () => {
  const { hub, openTill, pass, world: on } = await openHub();
  const grant = (may) =>
    hub.engine.devices.update('till', { grants: [{ may, namespaces: ['*'] }] });
  const till = await openTill({ peers: [onDemand('hub')] });
  await loseAtHome(till, hub, { on });
  await grant('read');
  till.engine.removePeer('hub');
  till.engine.addPeer({ site: 'hub', addresses: ['hub'] });
  await pass();
  expect([await losersAt(hub), till.status().state]).toEqual([[], 'syncing']);
  await grant('write');
  await pass();
  expect([await losersAt(hub), till.status().state]).toEqual([['till k'], 'current']);
});

test.each([
  ['no record', () => Buffer.from('text')],
  ['a side of another namespace', (record) => (record.conflict.source.namespace = 'prices')],
  ['a malformed side', (record) => (record.conflict.target.stamp = 1)],
  ['an open conflict', (record) => (record.outcome = 'deferred')],
  ['a route that is no list', (record) => (record.via = 7)],
])('a sent record with %s is not stored', async (_, damage) => {
  const { eu, us } = await pair();
  await loseAtHome(us, eu);
  const [stored] = us.machine.siteLog.behind('shop.conflicts', '');
  const plan = async (content) =>
    (await eu.receivers[0].losers.plan([{ ...stored, content }], {})).writes;
  expect(await plan(stored.content)).toHaveLength(1);
  const record = conflictRecords().decode(stored.content);
  const bytes = damage(record);
  expect(await plan(Buffer.isBuffer(bytes) ? bytes : conflictRecords().encode(record))).toEqual([]);
});

/** Until the lines are healed, all sites act like release 0.8. */
function takeNoLosers({ lines }) {
  const asOld = (message) =>
    codec.encode({ ...message, header: { ...message.header, takesLosers: undefined } });
  lines.onRequest = ({ bytes }) => asOld(codec.decodeRequest(bytes));
  lines.onResponse = ({ bytes }) => asOld(codec.decodeResponse(bytes));
}

test('a site of 0.8.0 is sent no record, and gets it after its upgrade', async () => {
  const { eu, us } = await pair();
  takeNoLosers(world);
  await loseAtHome(us, eu);
  await run(us, 'push', 'eu');
  expect([eu.latest('k').settled, await losersAt(eu)]).toEqual([true, []]);
  world.lines.heal();
  await run(us, 'pull', 'eu');
  expect(us.status().state).toBe('syncing');
  await run(us, 'push', 'eu');
  expect([await losersAt(eu), us.status().state]).toEqual([['us k'], 'current']);
});

test.each([
  ['read-only', mayWrite('prices')],
  ['not shared', { grants: mayWrite('prices').grants.slice(1) }],
])('a record of 0.8.0 is sent once if its namespace is %s at the upgrade', async (_, narrow) => {
  const { hub, openTill, pass, world: on } = await openHub();
  async function grant(grants) {
    await hub.engine.devices.update('till', grants);
    await pass();
  }
  takeNoLosers(on);
  const till = await openTill({ peers: [onDemand('hub')] });
  await loseAtHome(till, hub, { on });
  till.engine.removePeer('hub');
  till.engine.addPeer({ site: 'hub', addresses: ['hub'] });
  await till.keys().set('later', 1);
  await pass();
  await grant(narrow);
  on.lines.heal();
  await till.keys('prices').set('tea', 1);
  await pass(70_000);
  expect(await losersAt(hub)).toEqual([]);
  await grant(mayWrite('shop'));
  expect([await losersAt(hub), till.status().state]).toEqual([['till k'], 'current']);
  await eraseAt(hub, pass);
  for (const grants of [narrow, mayWrite('shop')]) await grant(grants);
  expect([await losersAt(hub), till.status().state]).toEqual([[], 'current']);
});

test('a record of 0.8.0 is sent if its namespace is not replicated at the upgrade', async () => {
  const { hub, openTill, pass, world: on } = await openHub();
  takeNoLosers(on);
  let till = await openTill({ peers: [onDemand('hub')] });
  await loseAtHome(till, hub, { on });
  await till.keys().set('later', 1);
  await run(till, 'push', 'hub', on);
  on.lines.heal();
  for (const namespaces of [['prices'], ['prices', 'shop']]) {
    await on.value(till.engine.close());
    till = await openTill({ machine: till.machine, namespaces });
    await pass(70_000);
  }
  expect([await losersAt(hub), till.status().state]).toEqual([['till k'], 'current']);
});
