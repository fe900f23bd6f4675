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
