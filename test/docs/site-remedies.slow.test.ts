// The remedies for sites and devices in "When a confirmed write can be lost" of docs/limits.md.
// Where the loss can be shown, each test also runs its fault without the remedy.
import { expect, onTestFinished, test } from 'vitest';
import { GRANTS, NAMESPACES, openHub } from '../support/sync/open-hub.ts';
import { SyncWorld } from '../support/sync/sync-world.ts';

function openWorld(hasTerms = true) {
  const world = new SyncWorld({ hasTerms });
  onTestFinished(async () => void (await world.close()));
  return world;
}

/** Each run and each epoch needs another name than the last one. */
function varied() {
  let draws = 0;
  return { random: () => (++draws % 97) / 97 };
}

const sizeOf = (site) => site.machine.siteLog.sizeOf('shop');

async function writeKeys(site, prefix: string, count: number) {
  for (let at = 0; at < count; at++) await site.keys().set(`${prefix} ${at}`, at);
}

const WAITS = {
  nothing: async () => undefined,
  current: (world, us) => world.clock.until(() => us.isCurrent, 60_000),
  waitFor: (world, us) => world.value(us.engine.waitFor('eu')),
};

test.each([
  ['nothing', 0],
  ['current', 30],
  ['waitFor', 30],
])('a site that waits for %s, and is then wiped, gets back %i writes', async (wait, count) => {
  const world = openWorld();
  const eu = await world.site('eu', { peers: ['us'] });
  const us = await world.site('us', { peers: ['eu'] });
  await world.agree();
  world.lines.cut('us');
  // The open long polls end.
  await world.clock.advance(30_000);
  await writeKeys(us, 'order', 30);
  const healing = world.clock.after(5000, () => world.lines.heal());
  await WAITS[wait](world, us);
  healing();
  world.lines.cut('us');
  await world.value(us.engine.close());
  const wiped = await world.site('us', { peers: ['eu'], engine: { random: () => 0.25 } });
  world.lines.heal();
  await world.clock.advance(60_000);
  expect([eu, wiped].map(sizeOf)).toEqual([count, count]);
});

test('a site that is resumed from its memory loses nothing if it begins an epoch', async () => {
  async function keysAfter(beginsEpoch: boolean) {
    const world = openWorld();
    const options = { peers: ['eu'], engine: varied() };
    const eu = await world.site('eu', { peers: [{ site: 'us' }] });
    const us = await world.site('us', options);
    await writeKeys(us, 'early', 2);
    await world.clock.advance(3000);
    us.engine.pause();
    world.lines.cut('us');
    // A copy goes on in the same term and run, and writes the history that is then lost.
    const proposer = (own) => ({
      ...own,
      propose: (command) =>
        own.propose(command.lineage?.seed ? { ...command, lineage: {} } : command),
    });
    const lost = await world.unstarted('lost', { ...options, machine: await us.image(), proposer });
    lost.term = us.term;
    await world.value(lost.engine.start());
    await writeKeys(lost, 'lost', 6);
    await world.clock.advance(3000);
    await world.value(lost.engine.close());
    if (beginsEpoch) await world.value(us.engine.beginEpoch());
    await writeKeys(us, 'later', 4);
    await world.value(us.engine.close());
    const restarted = await world.site('us', { ...options, machine: us.machine });
    world.lines.heal();
    await world.clock.advance(30_000);
    return [eu, restarted].map(sizeOf);
  }
  expect(await keysAfter(false)).not.toEqual([12, 12]);
  expect(await keysAfter(true)).toEqual([12, 12]);
});

test.each([false, true])(
  'without terms, a scan after a restore deletes nothing: %s',
  async (begins) => {
    const world = openWorld(false);
    const settings = { keepRevisions: 2, keepVersions: 1 };
    const options = { peers: ['eu'], engine: varied(), settings };
    const eu = await world.site('eu', { peers: [{ site: 'us' }], settings });
    const us = await world.site('us', options);
    await writeKeys(us, 'early', 2);
    await world.clock.advance(3000);
    const machine = await us.image();
    await writeKeys(us, 'lost', 6);
    await world.clock.advance(3000);
    await world.value(us.engine.close());
    world.lines.cut('us');
    const restored = await world.unstarted('us', { ...options, machine });
    if (begins) await world.value(restored.engine.beginEpoch());
    await writeKeys(restored, 'later', 4);
    await world.value(restored.engine.start());
    await world.clock.advance(60_000);
    world.lines.heal();
    await world.clock.advance(90_000);
    expect([eu, restored].map(sizeOf)).toEqual([12, 12]);
  },
);

test.each(['before', 'after'])(
  'a restored hub repeats a grant %s its device calls',
  async (when) => {
    const { hub, openTill, pass, start, world } = await openHub();
    await hub.engine.devices.update('till', { grants: [{ may: 'read', namespaces: NAMESPACES }] });
    const till = await openTill();
    await pass();
    const backup = await hub.image();
    await hub.engine.devices.update('till', { grants: GRANTS });
    await pass();
    await till.keys().set('order', 1);
    await pass();
    expect(hub.get('order')).toBe(1);
    await world.value(hub.engine.close());
    world.lines.cut('till');
    const restored = await start(backup);
    if (when === 'after') world.lines.heal();
    await pass(70_000);
    await restored.engine.devices.update('till', { grants: GRANTS });
    world.lines.heal();
    await pass(70_000);
    expect([restored.get('order'), till.get('order')]).toEqual([1, 1]);
  },
);

test.each(['other', 'till'])(
  'hub and till are restored, %s is late: an order returns',
  async (late) => {
    const { hub, openTill, pass, start, world } = await openHub();
    await hub.engine.devices.add('other', { grants: GRANTS });
    const other = await world.site('other', { namespaces: NAMESPACES, peers: ['hub'] });
    await pass();
    // The till has not synced before the hub's backup.
    const hubImage = await hub.image();
    const till = await openTill();
    await till.keys().set('early', 1);
    await pass();
    const tillImage = await till.image();
    await till.keys().set('order', 1);
    await pass();
    for (const { engine } of [hub, till]) await world.value(engine.close());
    world.lines.cut(late);
    const restoredHub = await start(hubImage);
    const restored = await openTill({ machine: tillImage, engine: { random: () => 0.25 } });
    await writeKeys(restored, 'new', 20);
    await pass(70_000);
    world.lines.heal();
    await pass(140_000);
    for (const site of [restoredHub, other, restored])
      expect([site.get('order'), sizeOf(site)]).toEqual([1, 22]);
  },
);

test.each(['closed', 'running'])(
  'a %s device is copied and renamed, and loses no order',
  async (state) => {
    const { hub, openTill, pass, world } = await openHub();
    const engine = varied();
    let original = await openTill({ engine });
    await writeKeys(original, 'early', 2);
    await pass();
    if (state === 'closed') await world.value(original.engine.close());
    const image = await original.image();
    if (state === 'closed') {
      original = await openTill({ machine: original.machine, peers: [], engine });
    } else original.engine.pause();
    await writeKeys(original, 'original', 3);
    await world.value(original.engine.close());
    await pass(1000);
    const copy = await openTill({ machine: image, peers: [], engine });
    await writeKeys(copy, 'copy', 5);
    await hub.engine.devices.add('second', { grants: GRANTS });
    await original.proposer.propose({ type: 'configure', settings: { site: 'second@1' } });
    const { machine } = original;
    const options = { namespaces: NAMESPACES, machine, peers: ['hub'], engine };
    const renamed = await world.site('second', options);
    await pass();
    copy.engine.addPeer({ site: 'hub', addresses: ['hub'] });
    await pass(70_000);
    expect([hub, copy, renamed].map(sizeOf)).toEqual([10, 10, 10]);
  },
);
