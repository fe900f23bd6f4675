import { expect, onTestFinished, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

test("a hub does not count its own writes in a device's log as lag", async () => {
  const world = new SyncWorld();
  onTestFinished(async () => void (await world.close()));
  const hub = await world.site('hub', { peers: [{ site: 'till' }] });
  const till = await world.site('till', { peers: ['hub'] });
  await till.keys().set('sale', 1);
  for (let price = 1; price <= 3; price++) {
    await hub.keys().set('price', price);
    await world.clock.advance(5000);
  }
  expect([hub.get('sale'), till.get('price')]).toEqual([1, 3]);
  expect(hub.engine.peers()).toMatchObject([{ state: 'current', lag: { revisions: 0 } }]);
});

test('a hub reports the lag of a push that it has not stored yet', async () => {
  const world = new SyncWorld();
  onTestFinished(async () => void (await world.close()));
  let disk = Promise.resolve();
  const proposer = (own) => ({ ...own, propose: (all) => disk.then(() => own.propose(all)) });
  const hub = await world.site('hub', { peers: [{ site: 'till' }], proposer });
  const till = await world.site('till', { peers: ['hub'] });
  await world.agree();
  disk = new Promise((resolve) => world.clock.after(6000, resolve));
  await till.keys().set('sale', 1);
  await world.clock.advance(5000);
  expect(hub.status().lag.revisions).toBeGreaterThan(0);
  await world.clock.advance(5000);
  expect([hub.get('sale'), hub.status().lag.revisions]).toEqual([1, 0]);
});
