// A restored site reuses revisions, so the peer's checkpoint says nothing about its new writes.
import { PullStrategy } from 'coxswain/sync';
import { expect, onTestFinished, test } from 'vitest';
import { seededRandom } from '../../../support/seed.ts';
import { SyncWorld, TERM_MODES } from '../../../support/sync/sync-world.ts';

test.each(TERM_MODES)('a restored site counts its new write as unsent, $mode', async (mode) => {
  const world = new SyncWorld(mode);
  onTestFinished(async () => void (await world.close()));
  const options = { peers: ['eu'], engine: { random: seededRandom() } };
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  const lost = await world.site('us', options);
  await lost.keys().set('shared', 1);
  await world.agree();
  const machine = await lost.image();
  for (let at = 0; at < 20; at++) await lost.keys().set(`lost-${at}`, 1);
  await world.agree();
  await world.value(lost.engine.close());

  const beforeArrival = [];
  const us = await world.unstarted('us', { ...options, machine });
  us.engine.on('status', (status) => eu.get('new') ?? beforeArrival.push(status));
  await us.keys().set('new', 1);
  await world.value(us.engine.start());
  await world.agree(eu, us);
  expect(eu.get('new')).toBe(1);
  expect(beforeArrival).not.toEqual([]);
  expect(beforeArrival.filter(({ state, unsent }) => state === 'current' || !unsent)).toEqual([]);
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
