// A restore can bring back a write to a namespace that the device may only read.
import { expect, test } from 'vitest';
import { openHub } from '../../../support/sync/open-hub.ts';

test('a restored device undoes a forbidden write that its hub has never seen', async () => {
  const { hub, openTill, pass, start, world } = await openHub();
  const till = await openTill();
  await pass();
  await world.value(hub.engine.close());
  await till.keys('prices').set('tea', 0);
  const machine = await till.image();
  await till.keys('prices').delete('tea');
  await till.keys().set('order', 1);
  await start(hub.machine);
  await pass(60_000);
  await world.value(till.engine.close());

  const restored = await openTill({ machine });
  await pass(60_000);
  expect(restored.get('tea', 'prices')).toBeUndefined();
  expect(restored.get('order')).toBe(1);
  expect(restored.status().state).toBe('current');
});
