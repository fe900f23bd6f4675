// A device of three members. Its followers contact the hub only while a caller waits there.
import { expect, onTestFinished, test } from 'vitest';
import { metadataWrite } from '../../../../src/sync/common/metadata-keys.ts';
import { openHub } from '../../../support/sync/open-hub.ts';
import { SiteCluster } from '../../../support/sync/site-cluster.ts';

/** A follower has met the hub before the write `sent`, which has arrived since. */
async function openDevice() {
  const { hub, pass, start, world } = await openHub();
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
  await pass();
  const image = await hub.image();
  await write('sent');
  await pass();
  async function restoreAsReadOnly() {
    await world.value(hub.engine.close());
    const restored = await start(image);
    const { engine } = restored;
    const writes = [metadataWrite('restored', { cause: 'hub' })];
    await restored.proposer.propose({ type: 'write', writes });
    await pass(5000);
    await engine.devices.update('till', { grants: [{ may: 'read', namespaces: ['shop'] }] });
    await world.value(engine.confirmRestore());
    await pass(140_000);
  }
  async function narrow(namespace = 'other') {
    await hub.engine.devices.update('till', { grants: [{ may: 'read', namespaces: [namespace] }] });
    world.lines.heal();
    till.engines.get(leader).resume();
    await pass(140_000);
  }
  const unsent = () => till.engines.get(follower).peers()[0].unsent;
  return { follower, leader, narrow, pass, restoreAsReadOnly, till, unsent, wait, world, write };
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

test('a follower learns of a write whose acknowledgement was lost', async () => {
  const { narrow, pass, unsent, wait, world, write } = await openDevice();
  world.lines.onResponse = () => {
    throw new Error('lost');
  };
  await write('unacknowledged');
  await pass();
  await narrow('shop');
  await wait();
  expect(unsent()).toBe(0);
});

test('a follower that closes does not store its old knowledge', async () => {
  const { follower, leader, narrow, pass, till, world } = await openDevice();
  await narrow('shop');
  await world.value(till.engines.get(follower).close());
  await pass();
  const third = till.ids.find((id) => id !== leader && id !== follower);
  expect(till.engines.get(third).peers()[0].unsent).toBe(0);
});

test('a follower that has seen a write arrive learns that a restored hub has lost it', async () => {
  const { follower, restoreAsReadOnly, till, unsent, wait } = await openDevice();
  await wait();
  await restoreAsReadOnly();
  expect(till.engines.get(follower).peers()[0].state).toBe('syncing');
  await expect(wait()).rejects.toMatchObject({ code: 'ERR_TIMEOUT' });
  expect(unsent()).toBe(1);
});

test('a new leader that has not met the restored hub stores no old knowledge', async () => {
  const { follower, leader, pass, restoreAsReadOnly, till, wait, world } = await openDevice();
  await wait();
  await restoreAsReadOnly();
  world.lines.cut('hub');
  await world.value(till.node(leader).transferLeadership(follower));
  await pass(10_000);
  await world.value(till.engines.get(follower).close());
  world.lines.heal();
  const waiting = till.engines.get(leader).waitFor('hub', {}, { timeoutMs: 5000 });
  await expect(world.value(waiting)).rejects.toMatchObject({ code: 'ERR_TIMEOUT' });
  expect(till.engines.get(leader).peers()[0].unsent).toBe(1);
});
