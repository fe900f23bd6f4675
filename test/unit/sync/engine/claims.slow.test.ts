// Each status and each wait is compared with the data at the moment when it is given.

import { PushStrategy } from 'coxswain/sync';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { compactHistory } from '../../../../src/kv/index.ts';
import { openHub } from '../../../support/sync/open-hub.ts';
import { SiteCluster } from '../../../support/sync/site-cluster.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const mayWrite = (...namespaces) => ({ grants: [{ may: 'write', namespaces }] });
const sizeOf = (site, namespace) => site.machine.siteLog.sizeOf(namespace);
/** Changes that wait would be named instead of the missing grant. */
const OWES_NOTHING = { unsent: 0, reason: expect.stringMatching(/^this device may not read/) };

/** A laptop that has delivered one customer of the north, and has received two. */
async function openLaptop(settings = {}) {
  const parts = await openHub();
  const { hub, pass, world } = parts;
  const open = (machine?, namespaces = ['north', 'south']) =>
    world.site('ann', { namespaces, peers: ['hub'], machine, settings });
  await hub.engine.devices.add('ann', mayWrite('north', 'south'));
  for (const key of ['a', 'b']) await hub.keys('north').set(key, 1);
  const laptop = await open();
  await laptop.keys('north').set('c', 1);
  await pass();
  const grant = (...namespaces) => hub.engine.devices.update('ann', mayWrite(...namespaces));
  /** The laptop works before it hears that it has lost the north. */
  async function loseNorthAfter(work) {
    laptop.engine.pause();
    await work();
    await grant('south');
    laptop.engine.resume();
    await pass();
  }
  return { ...parts, grant, laptop, loseNorthAfter, open };
}

describe('a device that has lost a grant', () => {
  test('owes none of the keys that were delivered, also after a restart', async () => {
    const { grant, laptop, open, pass, world } = await openLaptop();
    await grant('south');
    await laptop.keys('south').set('job', 1);
    await pass();
    const expected = { ...OWES_NOTHING, namespacesOnlyHere: ['north'] };
    expect(laptop.status()).toMatchObject(expected);
    await world.value(laptop.engine.waitFor('hub'));
    await world.value(laptop.engine.close());
    world.lines.cut('hub');
    expect((await open(laptop.machine)).status().unsent).toBe(0);
  });

  test('owes none of the keys that were delivered, also after a restore', async () => {
    const { grant, laptop, open, pass, world } = await openLaptop();
    await grant('south');
    await laptop.keys('south').set('job', 1);
    await pass();
    const image = await laptop.image();
    await laptop.keys('south').set('lost', 1);
    await pass();
    await world.value(laptop.engine.close());
    const restored = await open(image);
    await restored.keys('south').set('new', 1);
    await pass();
    expect(restored.status()).toMatchObject(OWES_NOTHING);
  });

  test('counts the deletion of its own key if it lost the grant under release 0.7', async () => {
    const { laptop, loseNorthAfter, open, pass, world } = await openLaptop();
    await loseNorthAfter(() => laptop.keys('north').delete('c'));
    await laptop.keys('south').set('job', 1);
    await pass();
    await world.value(laptop.engine.close());
    const { confirmed: _, ...record } = laptop.get('sent hub', '.sync');
    const content = Buffer.from(JSON.stringify(record));
    const writes = [{ namespace: '.sync', key: 'sent hub', content }];
    await laptop.proposer.propose({ type: 'write', writes });
    const upgraded = await open(laptop.machine);
    await pass();
    expect(upgraded.status()).toMatchObject({ state: 'syncing', unsent: 1 });
  });

  test('counts its deletions as unsent until a grant sends them', async () => {
    const { grant, hub, laptop, loseNorthAfter, pass, world } = await openLaptop();
    await loseNorthAfter(() =>
      Promise.all(['a', 'c'].map((key) => laptop.keys('north').delete(key))),
    );
    expect(laptop.status()).toMatchObject({ state: 'syncing', unsent: 2 });
    await expect(world.value(laptop.engine.waitFor('hub'))).rejects.toThrow('"north" stay here');
    await grant('north', 'south');
    await pass();
    expect(laptop.status()).toMatchObject({ state: 'current', unsent: 0 });
    expect(sizeOf(hub, 'north')).toBe(1);
  });

  test('still counts those deletions after a purge of their tombstones and a restart', async () => {
    const { laptop, loseNorthAfter, open, pass, world } = await openLaptop({ keepRevisions: 20 });
    await loseNorthAfter(() =>
      Promise.all(['a', 'c'].map((key) => laptop.keys('north').delete(key))),
    );
    for (let round = 0; round < 6; round++) {
      for (let at = 0; at < 10; at++) await laptop.keys('south').set('job', at);
      await pass(61_000);
      await laptop.purgeTombstones();
    }
    await pass(61_000);
    expect(laptop.latest('a', 'north')).toBeUndefined();
    await world.value(laptop.engine.close());
    const restarted = await open(laptop.machine);
    expect(restarted.status().unsent).toBe(2);
    await pass();
    expect(restarted.status()).toMatchObject({ state: 'syncing', unsent: 2 });
  });

  test('counts the deletion of its own key after a power cut, with a second peer', async () => {
    const { hub, pass, world } = await openHub();
    await hub.engine.devices.update('till', mayWrite('north', 'south'));
    const options = { namespaces: ['north', 'south'], peers: ['hub', { site: 'screen' }] };
    const till = await world.site('till', options);
    await till.keys('north').set('job', 1);
    await pass();
    await hub.engine.devices.update('till', mayWrite('south'));
    await pass();
    await till.keys('north').delete('job');
    await pass();
    const machine = await till.image();
    await world.value(till.engine.close());
    const restarted = await world.site('till', { ...options, machine });
    await pass();
    expect(hub.get('job', 'north')).toBe(1);
    expect(restarted.status('hub')).toMatchObject({ state: 'syncing', unsent: 1 });
  });

  test('counts none of more delivered keys than one turn reads', async () => {
    const { grant, laptop, pass } = await openLaptop({ keepRevisions: 1000 });
    const keys = laptop.keys('north');
    await Promise.all(Array.from({ length: 10_100 }, (_, at) => keys.set(`${at}`, at)));
    await pass();
    await grant('south');
    await pass();
    const south = laptop.keys('south');
    await Promise.all(Array.from({ length: 1100 }, (_, at) => south.set(`${at}`, at)));
    await pass();
    expect(laptop.status()).toMatchObject(OWES_NOTHING);
  });

  test('counts all of more undelivered keys than one turn reads, at once', async () => {
    const { laptop, loseNorthAfter, open, pass, world } = await openLaptop({ keepRevisions: 1000 });
    const keys = laptop.keys('north');
    await loseNorthAfter(() =>
      Promise.all(Array.from({ length: 31_000 }, (_, at) => keys.set(`${at}`, at))),
    );
    await laptop.keys('south').set('job', 1);
    await pass(60_000);
    await world.value(laptop.engine.close());
    world.lines.cut('hub');
    expect((await open(laptop.machine)).status().unsent).toBeGreaterThanOrEqual(31_000);
  });

  test('drops those keys without deleting them if it starts empty, as the guide says', async () => {
    const { grant, hub, laptop, open, pass, world } = await openLaptop();
    await grant('south');
    await laptop.keys('south').set('job', 1);
    await world.value(laptop.engine.close());
    const shorter = await open(laptop.machine, ['south']);
    const isSafe = ({ held, state, unsent }) => state === 'current' && unsent === 0 && held === 0;
    await world.clock.until(() => isSafe(shorter.status()), 5000);
    await world.value(shorter.engine.close());
    const wiped = await open();
    await pass();
    expect([sizeOf(wiped, 'north'), sizeOf(wiped, 'south')]).toEqual([0, 1]);
    await grant('north', 'south');
    await pass();
    expect([hub, wiped].map((site) => sizeOf(site, 'north'))).toEqual([3, 3]);
  });
});

describe('a new grant', () => {
  test('leaves unsent above 0 until the hub has the earlier writes', async () => {
    const { grant, hub, laptop, loseNorthAfter, pass } = await openLaptop();
    await loseNorthAfter(() => laptop.keys('north').set('report', 1));
    await laptop.keys('south').set('job', 1);
    await pass();
    const lies = [];
    laptop.engine.on('status', ({ unsent }) => {
      if (unsent === 0 && hub.get('report', 'north') === undefined) lies.push(unsent);
    });
    expect(laptop.status().unsent).toBe(1);
    await grant('north', 'south');
    await pass();
    expect([lies, laptop.status().unsent]).toEqual([[], 0]);
  });

  test("keeps the hub's wait open until the device has the namespace", async () => {
    const { grant, hub, laptop, pass, world } = await openLaptop();
    await grant('south');
    await hub.keys('north').set('d', 1);
    await hub.keys('south').set('job', 1);
    await pass();
    laptop.engine.pause();
    await grant('north', 'south');
    const waiting = hub.engine.waitFor('ann').then(() => laptop.get('d', 'north'));
    await pass();
    laptop.engine.resume();
    expect(await world.value(waiting)).toBe(1);
  });
});

test('an offline upgrade keeps isComplete, and names the missing namespace', async () => {
  const { openTill, pass, world } = await openHub();
  const till = await openTill({ namespaces: ['shop'] });
  await pass();
  await world.value(till.engine.close());
  world.lines.cut('hub');
  const upgraded = await openTill({ machine: till.machine });
  expect(upgraded.status()).toMatchObject({ isComplete: true, namespacesNotCopied: ['prices'] });
  world.lines.heal();
  await pass(10_000);
  expect(upgraded.status()).not.toHaveProperty('namespacesNotCopied');
});

test('a deletion is unsent when its namespace is replicated again', async () => {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  const both = ['north', 'shop'];
  const us = await world.site('us', { peers: ['eu'], namespaces: both });
  // A site with only one peer also stores what that peer has confirmed.
  const peers = ['us', { site: 'ap' }];
  let eu = await world.site('eu', { peers, namespaces: both });
  const restart = async (namespaces) => {
    await world.value(eu.engine.close());
    eu = await world.unstarted('eu', { peers, namespaces, machine: eu.machine });
    const counts = [];
    eu.engine.on('status', ({ site, unsent }) => {
      if (site === 'us' && us.get('job', 'north')) counts.push(unsent);
    });
    await world.value(eu.engine.start());
    await world.clock.advance(3000);
    return counts;
  };
  await eu.keys('north').set('job', 1);
  await world.clock.advance(3000);
  await restart(['shop']);
  await eu.keys('north').delete('job');
  for (const site of [eu, us]) await site.keys().set(site.name, 1);
  await world.clock.advance(3000);
  const counts = await restart(both);
  expect(us.get('job', 'north')).toBeUndefined();
  expect(counts).not.toEqual([]);
  expect(counts).not.toContain(0);
});

test('two sites that only push count no delivered write after a start offline', async () => {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  const to = (site) => [{ site, addresses: [site], strategies: [new PushStrategy()] }];
  await world.site('us', { peers: to('eu') });
  const eu = await world.site('eu', { peers: to('us') });
  for (const key of ['a', 'b']) {
    await eu.keys().set(key, 1);
    await world.clock.advance(3000);
  }
  await world.value(eu.engine.close());
  world.lines.cut('us');
  const restarted = await world.site('eu', { peers: to('us'), machine: eu.machine });
  expect(restarted.status().unsent).toBe(0);
});

test('a site that does not pull is current if its peer restarts before an empty push', async () => {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  const peers = [{ site: 'eu', addresses: ['eu'], strategies: [new PushStrategy()] }];
  const us = await world.site('us', { peers });
  await world.clock.advance(3000);
  us.engine.pause();
  await us.keys().set('photo', 'x'.repeat(600_000));
  await us.keys('local').set('draft', 1);
  world.lines.onResponse = ({ bytes }) => {
    if (eu.get('photo') !== undefined) world.lines.cut('us');
    return bytes;
  };
  us.engine.resume();
  await world.clock.advance(3000);
  await world.value(us.engine.close());
  world.lines.heal();
  expect(eu.status().state).toBe('syncing');
  await world.site('us', { peers, machine: us.machine });
  await world.clock.advance(21_000);
  expect(eu.status()).toMatchObject({ state: 'current', lag: { revisions: 0 } });
});

describe('a checkpoint that has left the history', () => {
  test.each([
    ['keeps nothing', 0, 0],
    ['keeps most revisions', 30, 0],
    ['is followed by writes', 0, 50],
  ])('is stored, so a caller stays current after a compaction that %s', async (_, kept, later) => {
    const world = new SyncWorld({ hasTerms: true });
    const eu = await SiteCluster.open(world, 'eu');
    onTestFinished(async () => void (await Promise.all([world.value(eu.close()), world.close()])));
    await world.value(Promise.all(eu.ids.map((id) => eu.startEngine(id, 'us', ['a']))));
    const follower = eu.ids.find((id) => id !== eu.leader);
    const us = await world.site('us', {
      peers: [{ site: 'eu', addresses: [`eu/${follower}`] }],
      engine: { carrier: world.lines.carrier('us/a') },
    });
    await us.keys().set('order', 1);
    await world.clock.advance(2000);
    await world.value(eu.keys(eu.leader).set('price', 1));
    await world.clock.advance(2000);
    for (let at = 0; at < 40; at++) await us.keys('local').set('count', at);
    await world.clock.advance(60_000);
    await compactHistory(us.proposer, { revision: us.machine.revision - kept });
    for (let at = 0; at < later; at++) await us.keys('local').set('count', at);
    await world.clock.advance(30_000);
    const states = new Set();
    for (let second = 0; second < 90; second++) {
      await world.clock.advance(1000);
      states.add(us.status().state);
    }
    expect([...states]).toEqual(['current']);
  });

  test.each([1, 2, 9])('causes no writes between idle sites that keep %i', async (count) => {
    const world = new SyncWorld({ hasTerms: true });
    onTestFinished(async () => void (await world.close()));
    const settings = { keepRevisions: count };
    const eu = await world.site('eu', { peers: ['us'], settings });
    const us = await world.site('us', { peers: ['eu'], settings });
    for (let at = 0; at < 12; at++) await (at % 3 ? eu : us).keys().set(`key-${at}`, at);
    await world.clock.advance(720_000);
    const before = [eu.machine.revision, us.machine.revision];
    await world.clock.advance(60_000);
    expect([eu.machine.revision, us.machine.revision]).toEqual(before);
  });
});

describe('a wrong clock', () => {
  test.each([3_600_000, -3_600_000])("is named in the hub's list: %i ms", async (skewMs) => {
    const { hub, openTill, pass } = await openHub();
    const till = await openTill();
    till.skewMs = skewMs;
    await till.keys().set('order', 1);
    await hub.keys('prices').set('tea', 1);
    await pass(30_000);
    expect([till.status().state, hub.get('order'), till.get('tea', 'prices')]).toEqual([
      'current',
      1,
      1,
    ]);
    const [{ clockOffsetMs }] = await hub.engine.devices.list();
    expect(Math.round(clockOffsetMs / 1000)).toBe(skewMs / 1000);
  });

  test('ends current as soon as a follower holds a change', async () => {
    const world = new SyncWorld({ hasTerms: true });
    const eu = await SiteCluster.open(world, 'eu');
    onTestFinished(async () => void (await Promise.all([world.value(eu.close()), world.close()])));
    await world.value(Promise.all(eu.ids.map((id) => eu.startEngine(id, 'us', []))));
    const follower = eu.ids.find((id) => id !== eu.leader);
    const us = await world.site('us', { peers: [{ site: 'eu', addresses: [`eu/${follower}`] }] });
    await world.clock.advance(3000);
    for (const id of eu.ids) vi.spyOn(eu.machine(id), 'versionInForce', 'get').mockReturnValue(17);
    us.skewMs = 3_600_000;
    await us.keys().set('order', 1);
    await world.clock.advance(2000);
    expect(us.status()).toMatchObject({ state: 'syncing', unsent: 0, held: 1 });
  });
});

test('a reassigned job keeps the notes of a technician who was offline', async () => {
  const { hub, pass, world } = await openHub();
  const open = async (name) => {
    const grants = [
      { may: 'read', namespaces: [`jobs.${name}`] },
      { may: 'write', namespaces: [`reports.${name}`] },
    ];
    await hub.engine.devices.add(name, { grants });
    return world.site(name, { namespaces: [`jobs.${name}`, `reports.${name}`], peers: ['hub'] });
  };
  const [ann, bob] = [await open('ann'), await open('bob')];
  await hub.keys('jobs.ann').set('42', 'Mill Lane');
  await pass();
  ann.engine.pause();
  await ann.keys('reports.ann').set('42', 'needs a pump');
  await hub.keys('jobs.bob').set('42', 'Mill Lane');
  await hub.keys('jobs.ann').delete('42');
  ann.engine.resume();
  await pass();
  expect([ann.get('42', 'jobs.ann'), bob.get('42', 'jobs.bob')]).toEqual([undefined, 'Mill Lane']);
  expect(hub.get('42', 'reports.ann')).toBe('needs a pump');
});

test("the wait for one device is not checked at another device's requests", async () => {
  const { hub, openTill, pass, world } = await openHub();
  const till = await openTill();
  const checksWith = async (count) => {
    const names = Array.from({ length: count }, (_, at) => `absent-${count}-${at}`);
    for (const name of names) await hub.engine.devices.add(name, mayWrite('shop'));
    const stop = new AbortController();
    const waits = names.map((name) => hub.engine.waitFor(name, {}, { signal: stop.signal }));
    await pass(10_000);
    const latest = vi.spyOn(hub.machine.siteLog, 'latest');
    for (let order = 0; order < 50; order++) {
      await till.keys().set('order', order);
      await pass(10);
    }
    const checks = latest.mock.calls.filter(([, key]) => key.startsWith('receipt absent')).length;
    latest.mockRestore();
    stop.abort();
    await world.value(Promise.allSettled(waits));
    return checks;
  };
  // Each wait looks by itself once a second.
  expect(await checksWith(100)).toBeLessThanOrEqual(200);
});
