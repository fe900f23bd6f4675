import { createTestCluster, ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { testCluster } from '../../support/cluster/test-cluster.ts';
import { Bank, NewBank } from '../../support/open-cluster/bank.ts';

const pay = { to: 'shop', cents: 5n };

test('members and workers share their state, with the real clock too', async () => {
  await using cluster = await createTestCluster({ workers: 1, machines: { bank: Bank } });
  const [worker] = cluster.workers;
  await worker.machines.bank.pay(pay);
  await worker.keys('flags').set('beta', true);
  expect(await cluster.leader()).toBe(cluster.members[0]);
  expect(await cluster.members[2].machines.bank.balance('shop')).toBe(5n);
  expect(await cluster.members[1].keys('flags').get('beta')).toMatchObject({ revision: 2 });
});

test('a crashed leader rejects its calls, and has its data after a start', async () => {
  const { crash, members, run, start, workers } = await testCluster({ machines: { bank: Bank } });
  const [old] = members;
  await run(old.machines.bank.pay(pay));
  const lost = old.machines.bank.pay(pay).catch(({ code }) => code);
  await crash(old);
  expect(await run(lost)).toBe('ERR_CLOSED');
  expect(await run(workers[0].machines.bank.pay(pay))).toBe(10n);
  for (const id of 'bc') await crash(id);
  for (const place of [0, 1, 2]) await start(place);
  expect(members[0]).not.toBe(old);
  expect(await run(members[0].machines.bank.balance('shop'))).toBe(10n);
});

test('a rolling release brings the next version into force, and old code is refused', async () => {
  const { members, run, start, stop } = await testCluster({ machines: { bank: Bank } });
  await run(members[0].machines.bank.pay(pay));
  for (const id of 'abc') {
    await stop(id);
    await run((await start(id, { machines: { bank: NewBank } })).ready());
  }
  expect(await run(members[1].machines.bank.cancel('fees'))).toBe(true);
  await stop('b');
  await expect(start('b', { machines: { bank: Bank } })).rejects.toMatchObject({
    code: 'ERR_VERSION_UNSUPPORTED',
  });
  expect(await run((await start('b')).machines.bank.balance('shop'))).toBe(5n);
});

test('an isolated process reaches nobody until it is healed, also after a restart', async () => {
  const { heal, isolate, leader, members, run, start, stop, workers } = await testCluster();
  const write = (cluster) => run(cluster.keys('k').set('k', 1, { timeoutMs: 8000 }));
  isolate('a');
  isolate(workers[0]);
  expect(await leader()).not.toBe(members[0]);
  await stop('a');
  await expect(write(await start('a'))).rejects.toMatchObject({ code: 'ERR_NO_LEADER' });
  heal('a');
  await write(members[0]);
  await expect(write(workers[0])).rejects.toMatchObject({ code: 'ERR_TIMEOUT' });
  heal();
  expect((await write(workers[0])).version).toBe(2);
});

test('a member with an empty disk is replaced, and gets the state', async () => {
  const { crash, members, run, start } = await testCluster({ machines: { bank: Bank } });
  await run(members[0].machines.bank.pay(pay));
  await crash('c');
  const empty = await start('c', { emptyDisk: true });
  await run(empty.ready());
  expect(await run(empty.machines.bank.balance('shop', { consistency: 'local' }))).toBe(5n);
});

test('with a manual clock, the same seed gives the same run', async () => {
  const trace = async (seed: number) => {
    const clock = new ManualClock();
    const seen: unknown[] = [];
    const log = (fields: object, message: string) => void seen.push([clock.now(), fields, message]);
    const logger = { debug: log, info: log, warn: log, error: log };
    const options = { workers: 2, machines: { bank: Bank }, clock, logger, seed };
    const cluster = await clock.run(createTestCluster(options));
    for (let round = 0; round < 3; round++) {
      const paying = Promise.all(cluster.workers.map(({ machines }) => machines.bank.pay(pay)));
      const leader = await cluster.leader();
      await cluster.crash(leader);
      seen.push(await clock.run(paying), clock.now());
      await clock.run((await cluster.start(leader)).ready());
    }
    seen.push(cluster.members.map(({ node }) => node.status()));
    await cluster.close();
    await clock.advance(60_000);
    expect(clock.pendingTimers).toBe(0);
    return seen;
  };
  const first = await trace(7);
  expect(await trace(7)).toEqual(first);
  expect(await trace(8)).not.toEqual(first);
});

test('mistakes are refused by name', async () => {
  await expect(createTestCluster({ members: 3 } as never)).rejects.toThrow(/members/);
  await expect(createTestCluster({ machines: { bank: 5 as never } })).rejects.toThrow(/bank/);
  const { crash, start } = await testCluster();
  await expect(start('a')).rejects.toThrow('a is running');
  await expect(crash('z')).rejects.toThrow('a, b, c, w1');
});

test.each(['all members', 'two of three'])('closing %s waits for no timeout', async (which) => {
  const clock = new ManualClock();
  const cluster = await createTestCluster({ clock, machines: { bank: Bank } });
  await clock.run(Promise.all(cluster.members.map(({ machines }) => machines.bank.pay(pay))));
  if (which !== 'all members') await cluster.stop('c');
  const beforeMs = clock.now();
  await cluster.close();
  // The shortest wait in a member's closing is the 100 ms after a handover.
  expect(clock.now() - beforeMs).toBeLessThan(100);
});

test('a leader that is stopped alone hands over first', async () => {
  const { members, stop } = await testCluster();
  await stop('a');
  expect(members.slice(1).map((member) => member.node?.status().role)).toContain('leader');
});
