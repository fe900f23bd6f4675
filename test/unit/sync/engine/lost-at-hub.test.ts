// A device's copies of what its restored hub has lost, in a read-only namespace.
import { expect, test } from 'vitest';
import { metadataWrite } from '../../../../src/sync/common/metadata-keys.ts';
import { openHub } from '../../../support/sync/open-hub.ts';

/** The hub loses a change, a deletion and a new key. The till's own write is unsent. */
async function restore(cause) {
  const { hub, openTill, pass, start, world } = await openHub();
  for (const key of ['tea', 'coffee']) await hub.keys('prices').set(key, { price: 3 });
  const till = await openTill({ peers: [] });
  await till.keys('prices').set('own', 1);
  till.engine.addPeer({ site: 'hub', addresses: ['hub'] });
  await pass();
  const image = await hub.image();
  await hub.keys('prices').set('tea', { price: 1, isOffer: true });
  await hub.keys('prices').delete('coffee');
  await hub.keys('prices').set('junk', 0);
  await pass();
  await world.value(hub.engine.close());
  const restored = await start(image);
  await restored.proposer.propose({ type: 'write', writes: [metadataWrite('resumed', { cause })] });
  await restored.proposer.propose({ type: 'skip', to: 1000 });
  await pass(70_000);
  const prices = () => ['tea', 'coffee', 'junk', 'own'].map((key) => till.get(key, 'prices'));
  return { restored, till, pass, prices };
}

test('they stay until the hub writes the key, which replaces them without a merge', async () => {
  const { pass, prices, restored, till } = await restore('hub');
  expect(prices()).toEqual([{ price: 1, isOffer: true }, undefined, 0, 1]);
  await restored.keys('prices').set('tea', { price: 4 });
  await pass();
  expect(prices()).toEqual([{ price: 4 }, undefined, 0, 1]);
  const { value } = await till.receivers[0].conflicts.list().next();
  expect(value).toMatchObject({ by: 'restore', conflict: { target: { content: { price: 1 } } } });
});

test('they go after a restore to a point in time, and delete nothing later', async () => {
  const { pass, prices, restored, till } = await restore('point-in-time');
  expect(prices()).toEqual([{ price: 3 }, { price: 3 }, undefined, 1]);
  await restored.keys('prices').set('junk', 'again');
  await restored.engine.devices.update('till', { grants: [{ may: 'write', namespaces: ['*'] }] });
  await pass();
  for (const site of [restored, till]) {
    expect(['junk', 'own'].map((key) => site.get(key, 'prices'))).toEqual(['again', 1]);
  }
});
