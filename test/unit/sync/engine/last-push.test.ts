// An empty push is left out, unless either site needs that push to become current.
import { expect, test } from 'vitest';
import { GRANTS, NAMESPACES, openHub } from '../../../support/sync/open-hub.ts';

test('the hub is current after a last push that exceeds the size of a batch', async () => {
  const { hub, openTill, pass } = await openHub();
  const till = await openTill();
  await pass();
  till.engine.pause();
  await till.keys().set('photo', 'x'.repeat(600_000));
  await till.keys('local').set('draft', 1);
  till.engine.resume();
  await pass(130_000);
  expect(hub.get('photo')).toHaveLength(600_000);
  expect(hub.engine.peers()).toMatchObject([{ site: 'till', state: 'current' }]);
});

test.each(['a', 'abc'])("a device that missed its hub's restore is current: %s", async (keys) => {
  const { hub, openTill, pass, start, world } = await openHub();
  await hub.engine.devices.add('other', { grants: GRANTS });
  const other = await world.site('other', { namespaces: NAMESPACES, peers: ['hub'] });
  const till = await openTill();
  await pass();
  const write = async (value) => {
    for (const key of keys) await till.keys().set(key, value);
    await pass();
  };
  await write(1);
  const image = await hub.image();
  other.engine.pause();
  await write(2);
  await world.value(hub.engine.close());
  await start(image);
  await pass(10_000);
  other.engine.resume();
  await pass(130_000);
  expect(other.get('a')).toBe(2);
  expect(other.status().state).toBe('current');
  await world.value(other.engine.waitFor('hub'));
  other.engine.pause();
  expect(other.status().unsent).toBe(0);
});
