// What a member gets when it is empty or was long absent, when it is ready, and when it may leave.
import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { clusterWorld } from '../support/cluster/cluster-world.ts';

/** All builds have the same text, so nothing warns of the change. Each payment calls `fee`. */
const wallet = (fee: () => number) => ({
  wallet: defineMachine({
    state: () => ({ cents: 1000 }),
    commands: {
      pay: (state, cents) => (state.cents -= cents + fee()),
    },
    queries: { cents: (state) => state.cents },
  }),
});

/** A build with a fee of 20 cents that counts its payments. */
function laterBuild() {
  const build = { payments: 0, machines: wallet(() => ++build.payments && 20) };
  return build;
}

async function wallets() {
  const parts = await clusterWorld({ replaceAfterMs: 1000 });
  const { clock, run, world } = parts;
  await parts.startAll(() => wallet(() => 1));
  const on = (id: string) => world.running.get(id).cluster;
  const member = (id: string) => world.running.get(id).backend.member;
  const cents = (id: string) => run(on(id).machines.wallet.cents());
  await cents('a');
  if (world.leader().id !== 'a') await run(world.leader().cluster.node.transferLeadership('a'));
  await clock.advance(50);
  const pay = () => run(on('a').machines.wallet.pay(100));
  const replace = async (id: string, machines) => {
    world.crash(id);
    world.disks.delete(id);
    await run((await parts.start(id, machines)).ready());
  };
  return { ...parts, cents, member, on, pay, replace };
}

test('an empty member runs no old command, even if the leader has no snapshot yet', async () => {
  const { cents, on, pay, replace } = await wallets();
  await pay();
  expect(on('a').node.status().snapshot).toBeUndefined();
  const build = laterBuild();
  await replace('c', build.machines);
  expect([await cents('c'), build.payments]).toEqual([899, 0]);
});

test("an empty member runs no command from after the leader's latest snapshot either", async () => {
  const { cents, on, pay, replace, run } = await wallets();
  await run(on('a').node.takeSnapshot());
  await pay();
  const build = laterBuild();
  await replace('c', build.machines);
  expect([await cents('c'), build.payments]).toEqual([899, 0]);
});

test('a member that was absent during a release runs no command from before it', async () => {
  const { cents, pay, run, start, world } = await wallets();
  await run(world.stop('c'));
  await pay();
  for (const id of 'ab') {
    await run(world.stop(id));
    await run((await start(id, laterBuild().machines)).ready());
  }
  const build = laterBuild();
  await run((await start('c', build.machines)).ready());
  expect([await cents('c'), build.payments]).toEqual([899, 0]);
});

test('a member that was absent for a moment catches up from the log', async () => {
  const { cents, on, pay, run, start, world } = await wallets();
  await run(world.stop('c'));
  await pay();
  await run(on('a').node.takeSnapshot());
  await run((await start('c', laterBuild().machines)).ready());
  expect([await cents('c'), on('c').node.status().snapshot]).toEqual([899, undefined]);
});

const suspend = (member) => member.machine.find('wallet').suspend(new Error('no memory'), 1);

test('members stay ready while a machine is suspended on all of them', async () => {
  const { clock, member } = await wallets();
  for (const id of 'abc') suspend(member(id));
  await clock.advance(3000);
  for (const id of 'abc') {
    expect([member(id).stats()[0].state, member(id).obstacle]).toEqual(['suspended', undefined]);
  }
});

async function onlyTheLeaderIsSound() {
  const parts = await wallets();
  for (const id of 'bc') suspend(parts.member(id));
  parts.world.network.delayMs = [10, 10];
  await parts.pay();
  await parts.clock.until(() => parts.member('a').stats()[0].comparison?.differing.length === 2);
  return { ...parts, node: parts.on('a').node };
}

test.each([
  ['removed', { remove: ['a'] }],
  ['demoted', { demote: ['a'] }],
  ['replaced', { replace: [{ id: 'a', by: { id: 'd', address: 'd:7400' } }] }],
])('the last member with a sound state cannot be %s', async (_, change) => {
  const { node, run } = await onlyTheLeaderIsSound();
  const { version } = node.members();
  await expect(run(node.changeMembers(change, { timeoutMs: 1 }))).rejects.toMatchObject({
    code: 'ERR_DIVERGED',
    outcome: 'not-applied',
    message: expect.stringContaining("the machine 'wallet' could be lost with a"),
  });
  expect(node.members().version).toBe(version);
});

test('the last sound member leaves once another one has been repaired', async () => {
  const { cents, node, run } = await onlyTheLeaderIsSound();
  await run(node.removeMember('a'));
  expect([await cents('b'), await cents('c')]).toEqual([899, 899]);
});

test('force removes the last sound member without waiting', async () => {
  const { clock, node } = await onlyTheLeaderIsSound();
  node.removeMember('a', { force: true }).catch(() => undefined);
  await clock.advance(1);
  expect(node.status().voters).toEqual(['b', 'c']);
});
