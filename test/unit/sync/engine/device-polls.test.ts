// When a hub ends the long poll of a device although it has nothing to send.
import { expect, onTestFinished, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

async function connected() {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  const hub = await world.site('office', { peers: [{ site: 'till', namespaces: ['shop'] }] });
  const till = await world.site('till', { peers: ['office'] });
  await world.clock.advance(1000);
  return { world, hub, till };
}

test('a device whose push crosses a change from its hub is current at once', async () => {
  const { hub, till, world } = await connected();
  for (let round = 0; round < 3; round++) {
    await world.value(
      Promise.all([hub.keys().set('price', round), till.keys().set('order', round)]),
    );
    await world.clock.advance(1000);
    expect(till.status().state).toBe('current');
  }
});

test('the cursor of a device that only writes keeps up with its hub', async () => {
  const { hub, till, world } = await connected();
  for (let order = 0; order < 60; order++) {
    await world.value(till.keys().set(`order-${order}`, 1));
    await world.clock.advance(100);
  }
  expect(hub.machine.revision - till.status().taken).toBeLessThan(40);
});
