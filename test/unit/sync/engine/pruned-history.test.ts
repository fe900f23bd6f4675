// Sites that compact their whole history, so that their peers have to scan their keys.
import { afterEach, beforeEach, expect, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const MINUTE = 60_000;

let world: SyncWorld;
beforeEach(() => {
  world = new SyncWorld();
});
afterEach(async () => void (await world.close()));

function compact(site) {
  return site.proposer.propose({ type: 'compact', revision: site.machine.revision });
}

test('a scan that finds no change still keeps a deleted key from coming back', async () => {
  const us = await world.site('us', { peers: ['eu', 'ap'] });
  const eu = await world.site('eu', { peers: ['us', 'ap'] });
  const ap = await world.site('ap', { peers: ['us', 'eu'] });
  const passWithout = (...names) => {
    world.lines.heal();
    for (const name of names) world.lines.cut(name);
    return world.clock.advance(3 * MINUTE);
  };
  await passWithout();
  await passWithout('eu');
  await us.keys().set('closed', 1);
  await passWithout('eu');
  await passWithout('eu', 'ap');
  await us.keys().delete('closed');
  await us.purgeTombstones();
  await passWithout('eu', 'ap');
  expect(us.latest('closed')).toBeUndefined();
  await passWithout('ap');
  await ap.keys().set('later', 1);
  await passWithout('us');
  expect([eu.get('later'), eu.get('closed')]).toEqual([1, undefined]);
});

test("a device that compacts past the hub's checkpoint becomes current again", async () => {
  const hub = await world.site('hub', { peers: [{ site: 'device' }] });
  const device = await world.site('device', { peers: ['hub'] });
  await world.clock.advance(MINUTE);
  await hub.keys().set('price', 1);
  await world.clock.advance(MINUTE);
  await compact(device);
  await world.clock.advance(3 * MINUTE);
  expect([device.get('price'), device.status().state]).toEqual([1, 'current']);
});
