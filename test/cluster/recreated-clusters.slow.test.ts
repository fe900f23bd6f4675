// A cluster that is created again from empty disks has the name and the members of the old one.
import { expect, test } from 'vitest';
import { clusterWorld } from '../support/cluster/cluster-world.ts';
import { testCluster } from '../support/cluster/test-cluster.ts';

test('an old disk in a cluster that was created again neither takes nor gives writes', async () => {
  const { clock, lines, run, start, startAll, world } = await clusterWorld();
  const [old] = await startAll();
  await run(old.keys('app').set('owner', 'old'));
  await clock.advance(500);
  await run(world.close());
  const oldDisks = new Map(world.disks);
  world.disks.clear();
  const [young] = await startAll();
  for (let count = 0; count < 20; count++) await run(young.keys('app').set('owner', 'new'));

  await run(world.stop('c'));
  world.disks.set('c', oldDisks.get('c'));
  const returned = await start('c');
  const { last } = returned.node.status();
  await clock.advance(5000);
  expect(await run(young.keys('app').set('owner', 'new'))).toMatchObject({ version: 21 });
  expect(returned.node.status()).toMatchObject({ last, leader: undefined });
  expect(lines.join()).toContain('there are two clusters of one name');

  await run(world.close());
  for (const [id, disk] of oldDisks) world.disks.set(id, disk);
  for (const member of await startAll()) {
    const found = await run(member.keys('app').get('owner'));
    expect(found).toMatchObject({ content: 'old', version: 1 });
  }
});

test('a lock from before a cluster was created again is lost, and frees no new one', async () => {
  const { clock, crash, heal, isolate, members, run, start, workers } = await testCluster({
    size: 1,
    workers: 2,
  });
  const first = await run(workers[0].locks.acquire('invoices'));
  isolate('w1');
  for (const id of ['a', 'w2']) await crash(id);
  await run((await start('a', { emptyDisk: true })).ready());
  const young = await start('w2');
  const second = await run(young.locks.acquire('invoices'));
  // Only the birth id tells the two apart: the leases are equal, and the new log is longer.
  expect(second.lease).toBe(first.lease);
  for (let count = 0; count < 20; count++) await run(members[0].keys('app').set('count', count));

  heal();
  await clock.advance(30_000);
  expect([first.signal.aborted, second.signal.aborted]).toEqual([true, false]);
  await run(first.release());
  expect(await run(young.locks.holders('invoices'))).toHaveLength(1);
});

test('a worker neither reads nor writes in an empty cluster at its address', async () => {
  const { crash, run, start, workers } = await testCluster({ size: 1, workers: 1 });
  const accounts = workers[0].keys('accounts');
  await run(accounts.set('ann', 100));
  await crash('a');
  const empty = await start('a', { emptyDisk: true });
  await run(empty.ready());
  const refusal = { code: 'ERR_WRONG_CLUSTER', message: expect.stringContaining('restart') };
  await expect(run(accounts.get('ann'))).rejects.toMatchObject(refusal);
  await expect(run(accounts.set('bob', 50))).rejects.toMatchObject(refusal);
  expect(await run(empty.keys('accounts').get('bob'))).toBeUndefined();
});

test('the birth id takes no revision, and the records of several members take one', async () => {
  const revisionOf = async (size: number) => {
    const { clock, members, run } = await testCluster({ size, workers: 0 });
    await clock.advance(2000);
    const { revision } = await run(members[0].keys('app').set('first', true));
    return revision;
  };
  expect([await revisionOf(1), await revisionOf(3)]).toEqual([1, 2]);
});
