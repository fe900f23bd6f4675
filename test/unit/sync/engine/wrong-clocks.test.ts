// No version waits for a clock, except at a site that still has a member of 0.8.0.
import { PullStrategy } from 'coxswain/sync';
import { hybridTimeMs } from 'coxswain/versions';
import { expect, onTestFinished, test } from 'vitest';
import { MergingSites } from '../../../support/sync/merging-sites.ts';
import { HOLDS_EARLY_VERSIONS, SyncWorld } from '../../../support/sync/sync-world.ts';

const YEAR_MS = 365 * 86_400_000;

async function pair(ofUs = {}) {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  const eu = await world.site('eu', { peers: ['us'] });
  const us = await world.site('us', { peers: ['eu'], ...ofUs });
  await world.agree();
  return { eu, us, world };
}

test.each([YEAR_MS, -YEAR_MS])('sites %i ms apart replace what they have seen', async (skewMs) => {
  const { eu, us, world } = await pair();
  eu.skewMs = skewMs;
  for (const site of [eu, us, eu, us]) {
    await site.keys().set('job', { state: site.name });
    await world.clock.advance(1000);
    expect([eu.get('job'), us.get('job')]).toEqual([{ state: site.name }, { state: site.name }]);
  }
  await us.keys().set('other', 1);
  for (const key of ['job', 'other']) {
    expect(hybridTimeMs(us.latest(key).stamp.hlc)).toBeLessThanOrEqual(world.clock.wallMs());
  }
});

test('a write beats the future version that it has replaced, also once that has won', async () => {
  const sites = await MergingSites.open({ fast: {}, eu: {}, us: {} });
  sites.at.fast.skewMs = YEAR_MS;
  await sites.set('fast', 'started');
  await sites.set('us', 'postponed');
  await sites.send('fast', 'eu');
  await sites.send('fast', 'us');
  await sites.set('eu', 'cancelled');
  expect(await sites.settled()).toBe('cancelled');
});

test.each([
  ['it is due', ({ world }) => world.clock.advance(45_000)],
  ['its key is written again', ({ eu }) => eu.keys().set('early', 1)],
  [
    'all members are upgraded',
    ({ us }) => {
      us.machineVersion = us.machine.version;
      return us.keys('local').set('any', 1);
    },
  ],
])('beside 0.8.0, a version that is ahead waits until %s', async (_, release) => {
  const sites = await pair(HOLDS_EARLY_VERSIONS);
  const { eu, us, world } = sites;
  eu.skewMs = 100_000;
  await eu.keys().set('early', 1);
  eu.skewMs = 0;
  await world.clock.advance(3000);
  expect([us.get('early'), us.status().deadLetters]).toEqual([undefined, 1]);
  await release(sites);
  await world.clock.advance(3000);
  expect([us.get('early'), us.status().deadLetters]).toEqual([1, 0]);
});

test('a time at the end of its range is a dead letter, and stops nothing', async () => {
  const { eu, us, world } = await pair();
  eu.skewMs = 2 ** 48 - 1000 - world.clock.wallMs();
  await eu.keys().set('last', 1);
  eu.skewMs = 0;
  await eu.keys().set('next', 1);
  await world.clock.until(() => us.get('next') === 1);
  expect(us.engine.deadLetters.list()).toMatchObject([{ reason: 'type' }]);
});

test('two sites that the same write has beaten each have their version held', async () => {
  const world = new SyncWorld({ hasTerms: true, ...HOLDS_EARLY_VERSIONS });
  onTestFinished(async () => void (await world.close()));
  const pull = (site) => ({ site, addresses: [site], strategies: [new PullStrategy()] });
  const us = await world.site('us', { peers: [{ site: 'ap' }, { site: 'sa' }] });
  const sites = [];
  for (const name of ['ap', 'sa']) {
    const site = await world.site(name, { peers: [pull('us'), { site: 'eu' }] });
    site.engine.pause('us');
    await site.keys().set('price', name);
    sites.push(site);
  }
  for (const site of [us, ...sites]) site.skewMs = 100_000;
  await us.keys().set('price', 'us');
  for (const { engine } of sites) engine.resume('us');
  await world.clock.advance(3000);
  // Both batches are planned before either is committed.
  const commit = () => new Promise((resolve) => world.clock.after(5, resolve));
  const proposer = (own) => ({ ...own, propose: (all) => commit().then(() => own.propose(all)) });
  const eu = await world.site('eu', { peers: [pull('ap'), pull('sa')], proposer });
  await world.clock.advance(3000);
  expect(eu.get('price')).toBeUndefined();
  await world.clock.advance(60_000);
  const writers = Object.keys(eu.latest('price').stamp.ctx).map((site) => site.slice(0, 2));
  expect([eu.get('price'), ...writers.sort()]).toEqual(['us', 'ap', 'sa', 'us']);
});
