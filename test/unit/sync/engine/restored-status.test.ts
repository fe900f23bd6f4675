// A restored site reuses revisions, so the peer's checkpoint says nothing about its new writes.
import { PullStrategy, PushStrategy } from 'coxswain/sync';
import { describe, expect, onTestFinished, test } from 'vitest';
import { seededRandom } from '../../../support/seed.ts';
import { SyncWorld, TERM_MODES } from '../../../support/sync/sync-world.ts';

/** `us` has not started yet, and has lost twenty writes that `eu` has. */
async function restore(mode, settings = {}) {
  const world = new SyncWorld(mode);
  onTestFinished(async () => void (await world.close()));
  const options = { peers: ['eu'], settings, engine: { random: seededRandom() } };
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  const lost = await world.site('us', options);
  await lost.keys().set('shared', 1);
  await world.agree();
  const machine = await lost.image();
  for (let at = 0; at < 20; at++) await lost.keys().set(`lost-${at}`, 1);
  await world.agree();
  await world.value(lost.engine.close());
  return { world, eu, us: await world.unstarted('us', { ...options, machine }) };
}

describe.each(TERM_MODES)('a restored site, $mode', (mode) => {
  test('counts its new write as unsent', async () => {
    const { eu, us, world } = await restore(mode);
    const beforeArrival = [];
    us.engine.on('status', (status) => eu.get('new') ?? beforeArrival.push(status));
    await us.keys().set('new', 1);
    await world.value(us.engine.start());
    await world.agree(eu, us);
    expect(eu.get('new')).toBe(1);
    expect(beforeArrival).not.toEqual([]);
    expect(beforeArrival.filter(({ state, unsent }) => state === 'current' || !unsent)).toEqual([]);
  });

  test.each([1, 2])('keeps a new tombstone if the link fails after response %i', async (last) => {
    const { eu, us, world } = await restore(mode, { keepRevisions: 2 });
    await us.keys().delete('shared');
    const { revision } = us.machine.siteLog;
    for (const value of [1, 2, 3, 4]) await us.keys().set('later', value);
    let responses = 0;
    world.lines.onResponse = ({ bytes }) => {
      if (++responses === last) world.lines.cut('eu');
      return bytes;
    };
    await world.value(us.engine.start());
    await world.clock.advance(180_000);
    await us.engine.maintenance.forgetApplied();
    expect([eu.get('shared'), us.latest('shared').deleted]).toEqual([1, true]);
    expect(us.status().sent).toBeLessThan(revision);
    world.lines.heal();
    await world.agree(eu, us);
    expect([eu.get('shared'), us.get('shared')]).toEqual([undefined, undefined]);
  });
});

/** `eu` calls `us` with this strategy, and pushes to `ap`. `us` calls nobody. */
async function openCaller(strategy) {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  const options = { peers: [{ site: 'eu' }], engine: { random: seededRandom() } };
  let us = await world.site('us', options);
  await world.site('ap', options);
  const eu = await world.site('eu', {
    peers: [
      { site: 'us', addresses: ['us'], strategies: [strategy] },
      { site: 'ap', addresses: ['ap'], strategies: [new PushStrategy()] },
    ],
  });
  const restartUs = async (machine) => {
    await world.value(us.engine.close());
    us = await world.site('us', { ...options, machine });
    return us;
  };
  return { world, eu, us, restartUs };
}

async function fill(world, site, prefix, count) {
  for (let at = 0; at < count; at++) await site.keys().set(`${prefix}-${at}`, 1);
  await world.clock.advance(60_000);
}

test('maxLag counts in the history that a restored peer has now', async () => {
  const strategy = new PullStrategy({ pullIntervalMs: 3_600_000, maxLag: 10 });
  const { eu, restartUs, us, world } = await openCaller(strategy);
  await fill(world, us, 'shared', 20);
  const image = await us.image();
  await fill(world, us, 'lost', 100);
  expect(eu.get('lost-80')).toBe(1);
  await fill(world, await restartUs(image), 'new', 30);
  expect(eu.get('new-15')).toBe(1);
});

test("a site that only pushes does not report a restored peer's whole log as its lag", async () => {
  const { eu, restartUs, us, world } = await openCaller(new PushStrategy());
  us.engine.removePeer('eu');
  us.engine.addPeer({ site: 'eu', addresses: ['eu'] });
  await fill(world, us, 'shared', 50);
  const image = await us.image();
  await fill(world, us, 'lost', 20);
  const restored = await restartUs(image);
  await fill(world, eu, 'new', 1);
  expect(restored.text()).toBe(eu.text());
  expect(eu.status('us').lag.revisions).toBeLessThan(10);
});

test("a peer's restart does not make confirmed writes unsent again", async () => {
  const { eu, restartUs, us, world } = await openCaller(new PushStrategy());
  await fill(world, eu, 'confirmed', 50);
  await (await restartUs(us.machine)).keys().set('own', 1);
  const counts = new Set();
  const { proposer } = eu;
  const read = proposer.read;
  // The engine reads while it takes the peer's new run.
  proposer.read = (...args) => {
    counts.add(eu.status('us').unsent);
    return read(...args);
  };
  await fill(world, eu, 'new', 1);
  expect([...counts]).toEqual([1]);
});

test("a site that only watches its peer's revision takes no restart for a restore", async () => {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  const hourly = (site, options) => {
    const strategies = [new PullStrategy({ pullIntervalMs: 3_600_000, ...options })];
    return { peers: [{ site, addresses: [site], strategies }] };
  };
  const before = await world.site('eu', hourly('us'));
  const us = await world.site('us', hourly('eu', { maxLag: 100 }));
  await world.clock.advance(60_000);
  await world.value(before.engine.close());
  const eu = await world.site('eu', { ...hourly('us'), machine: before.machine });
  await world.clock.advance(60_000);
  await eu.keys('local').set('draft', 1);
  await world.clock.advance(60_000);
  expect(us.status().state).toBe('current');
});
