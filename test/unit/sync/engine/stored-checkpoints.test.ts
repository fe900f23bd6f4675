// A member keeps a checkpoint in memory if its batch changes nothing. The site's other members, or
// the same member after a restart, must not seem to lack a change because of that.
import { PushStrategy } from 'coxswain/sync';
import { expect, onTestFinished, test } from 'vitest';
import { openHub } from '../../../support/sync/open-hub.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const storedCursor = (site, peer) => site.get(`from ${peer}`, '.sync').place.cursor.revision;

/** `ap` calls both other sites. `us` only pushes to `eu`, and is paused. */
async function openTriangle(namespacesOfAp) {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  const eu = await world.site('eu', { peers: [{ site: 'ap' }, { site: 'us' }] });
  const push = { site: 'eu', addresses: ['eu'], strategies: [new PushStrategy()] };
  const us = await world.site('us', { peers: [{ site: 'ap' }, push] });
  const ap = await world.site('ap', { peers: ['eu', 'us'], namespaces: namespacesOfAp });
  const pass = () => world.clock.advance(3000);
  await us.keys().set('first', 1);
  await pass();
  us.engine.pause('eu');
  return { ap, eu, pass, us };
}

test('a site stores the checkpoint after a known change that no vector covers', async () => {
  const { ap, eu, pass, us } = await openTriangle(['other', 'shop']);
  await ap.keys().set('price', 1);
  await pass();
  expect([eu.get('price'), us.get('price')]).toEqual([1, 1]);
  us.engine.resume('eu');
  await pass();
  expect(storedCursor(eu, 'us')).toBeGreaterThanOrEqual(us.latest('price').revision);
});

test('a site stores the checkpoint after changes that it has replaced itself', async () => {
  const { ap, eu, pass, us } = await openTriangle(['other', 'shop']);
  for (const key of ['tax', 'price']) {
    await ap.keys().set(key, 1);
    await pass();
  }
  const { revision } = us.latest('price');
  for (const key of ['tax', 'price']) await eu.keys().set(key, 2);
  await pass();
  expect(us.get('price')).toBe(2);
  us.engine.resume('eu');
  await pass();
  expect(storedCursor(eu, 'us')).toBeGreaterThanOrEqual(revision);
});

test('a site stores no checkpoint for a change that its vector covers', async () => {
  const { ap, eu, pass, us } = await openTriangle(['shop']);
  await ap.keys().set('price', 1);
  await pass();
  const before = storedCursor(eu, 'us');
  us.engine.resume('eu');
  await pass();
  expect(us.status('eu').state).toBe('current');
  expect(storedCursor(eu, 'us')).toBe(before);
});

test('a hub stores the checkpoint after a write that it has refused', async () => {
  const { hub, openTill, pass } = await openHub();
  const till = await openTill();
  await till.keys().set('order', 1);
  await pass();
  till.engine.pause();
  const { revision } = await till.keys().set('late', 0);
  await hub.engine.devices.update('till', { grants: [{ may: 'read', namespaces: ['*'] }] });
  till.engine.resume();
  await pass();
  expect(hub.get('late')).toBeUndefined();
  expect(storedCursor(hub, 'till')).toBeGreaterThanOrEqual(revision);
});
