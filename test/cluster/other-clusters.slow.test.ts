// Members that meet another cluster with the same name, secret and ids.
import { Locks } from 'coxswain/services';
import { expect, test } from 'vitest';
import { ListedWorld, REPLACE_AFTER_MS } from '../support/open-cluster/listed-world.ts';

const STAGING = { a: 'staging-a', b: 'staging-b', c: 'staging-c' };

async function production() {
  const world = new ListedWorld();
  await world.start('abc', 'abc');
  const leader = await world.untilVoters('abc');
  await world.settled(world.keys(leader.id).set('database', 'production'));
  return { world, leader, other: leader.id === 'c' ? 'b' : 'c' };
}

test('an empty process does not join members that its list has at other addresses', async () => {
  const { leader, other, world } = await production();
  const { version } = leader.members();
  await world.stop(other);
  world.stores.delete(other);
  await world.start(other, 'abc', { ...STAGING, [other]: other });
  await world.clock.advance(2 * REPLACE_AFTER_MS);
  expect([world.nodes.has(other), leader.members().version]).toEqual([false, version]);
  expect(world.warnings.join()).toContain('The caller may belong to another cluster');
});

test('a process that already waits to be added takes nothing from another cluster', async () => {
  const { leader, world } = await production();
  await world.start('d', 'abcd');
  await world.clock.until(() => world.nodes.has('d'));
  await world.stop('d');
  await world.start('d', 'abcd', STAGING);
  await world.settled(leader.addLearner({ id: 'd', address: 'd' }));
  await world.clock.advance(2 * REPLACE_AFTER_MS);
  expect(world.nodes.get('d').status()).toMatchObject({ last: 0, leader: undefined });
});

test('an empty process follows an unlisted leader of the cluster on its list', async () => {
  const { leader, other, world } = await production();
  await world.start('d', `${other}d`);
  await world.settled(leader.changeMembers({ add: [{ id: 'd', address: 'd' }] }));
  expect((await world.settled(world.keys('d').get('database'))).content).toBe('production');
});

test('a replaced member that returns with its old store is told why it is refused', async () => {
  const { other, world } = await production();
  await world.stop(other);
  const old = world.stores.get(other);
  world.stores.delete(other);
  await world.start(other, 'abc');
  await world.untilVoters('abc');
  await world.stop(other);
  world.stores.set(other, old);
  await world.start(other, 'abc');
  const why = `${other} answers with a store that this cluster does not use`;
  await expect(world.settled(world.members.get(other).ready({ timeoutMs: 3000 }))).rejects.toThrow(
    why,
  );
  expect(world.warnings.join()).toContain(`${other}: the leader refuses this member: ${why}`);
});

/** Each id in `groups` has bootstrapped a cluster with its group. Then all get one list. */
async function split(...groups: string[]) {
  const world = new ListedWorld();
  const all = groups.join('');
  for (const group of groups) {
    await world.start(group, group);
    await world.untilVoters(group);
    await world.stop(group);
  }
  await world.start(all, all);
  await world.clock.until(() => [...all].every((id) => world.members.get(id).proposer.isPrepared));
  // The first member was running before the others, and needs a moment to notice them.
  await world.clock.advance(200);
  return world;
}

const SPLIT = { outcome: 'not-applied', message: expect.stringContaining('split brain') };

test('members that know of a split brain confirm no write, lock or linearizable read', async () => {
  const world = await split('a', 'b', 'c');
  for (const [id, { keys: machine, proposer }] of world.members) {
    const keys = world.keys(id);
    await expect(world.settled(keys.set('order', id))).rejects.toMatchObject(SPLIT);
    await expect(world.settled(keys.get('order'))).rejects.toMatchObject(SPLIT);
    expect(await world.settled(keys.get('order', { consistency: 'local' }))).toBeUndefined();
    const locks = new Locks({ proposer, grants: machine, clock: world.clock });
    await expect(world.settled(locks.acquire('billing', { timeoutMs: 500 }))).rejects.toThrow();
    expect(machine.lockNames()).toEqual([]);
  }
});

test('in a split brain, a lease does not expire, so its lock goes to no other holder', async () => {
  const world = new ListedWorld();
  for (const id of 'ab') {
    await world.start(id, id);
    await world.untilVoters(id);
    await world.stop(id);
  }
  await world.start('a', 'ab');
  const { keys: machine, proposer } = world.members.get('a');
  const locks = new Locks({ proposer, grants: machine, clock: world.clock, ttlMs: 2000 });
  await world.settled(locks.acquire('billing'));
  await world.start('b', 'ab');
  await world.clock.advance(6000);
  expect(world.members.get('a').obstacle).toContain('split brain');
  expect(machine.lockNames()).toEqual(['billing']);
  await world.stop('b');
  await world.clock.advance(6000);
  expect(machine.lockNames()).toEqual([]);
});

test('in a split brain, the cluster with a majority of the list goes on serving', async () => {
  const world = await split('ab', 'c');
  await world.settled(world.keys('a').set('order', 'a'));
  await expect(world.settled(world.keys('c').set('order', 'c'))).rejects.toMatchObject(SPLIT);
  expect(world.members.get('c').obstacle).toContain('split brain');
});

test('a split brain ends when the other members start with empty stores', async () => {
  const world = await split('a', 'b', 'c');
  await world.stop('bc');
  for (const id of 'bc') world.stores.delete(id);
  await world.start('bc', 'abc');
  await world.untilVoters('abc');
  await world.settled(world.keys('b').set('order', 'b'));
  expect((await world.settled(world.keys('c').get('order'))).content).toBe('b');
});
