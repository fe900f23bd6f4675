// A device of three members. Its followers contact the hub only while a caller waits there.
import { expect, onTestFinished, test } from 'vitest';
import { openHub } from '../../../support/sync/open-hub.ts';
import { SiteCluster } from '../../../support/sync/site-cluster.ts';

/** A follower has met the hub before the write `sent`, which has arrived since. */
async function openDevice() {
  const { hub, pass, world } = await openHub();
  const till = await world.value(SiteCluster.open(world, 'till'));
  onTestFinished(() => world.value(till.close()));
  await pass();
  for (const id of till.ids) await world.value(till.startEngine(id, 'hub', ['hub']));
  const { leader } = till;
  const follower = till.ids.find((id) => id !== leader);
  const write = (key) => world.value(till.keys(leader).set(key, 1));
  const wait = () =>
    world.value(till.engines.get(follower).waitFor('hub', {}, { timeoutMs: 5000 }));
  await write('first');
  await wait();
  await write('sent');
  await pass();
  async function narrow() {
    await hub.engine.devices.update('till', { grants: [{ may: 'read', namespaces: ['other'] }] });
    till.engines.get(leader).resume();
    await pass(30_000);
  }
  const unsent = () => till.engines.get(follower).peers()[0].unsent;
  return { follower, leader, narrow, pass, till, unsent, wait, world, write };
}

test('a follower knows what the hub has confirmed before a grant was withdrawn', async () => {
  const { narrow, unsent, wait } = await openDevice();
  await narrow();
  await wait();
  expect(unsent()).toBe(0);
});

test('a follower still knows that once it leads', async () => {
  const { follower, leader, narrow, pass, till, unsent, world } = await openDevice();
  await narrow();
  await world.value(till.node(leader).transferLeadership(follower));
  await pass();
  expect([till.leader, unsent()]).toEqual([follower, 0]);
});

test('a follower counts the write that the withdrawn grant has left behind', async () => {
  const { leader, narrow, till, unsent, wait, write } = await openDevice();
  till.engines.get(leader).pause();
  await write('unsent');
  await narrow();
  await expect(wait()).rejects.toMatchObject({ code: 'ERR_TIMEOUT' });
  expect(unsent()).toBe(1);
});
