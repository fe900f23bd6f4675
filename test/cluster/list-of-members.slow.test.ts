import { expect, test } from 'vitest';
import { ListedWorld, REPLACE_AFTER_MS } from '../support/open-cluster/listed-world.ts';

async function bootstrapped(ids: string) {
  const world = new ListedWorld();
  await world.start(ids, ids);
  const leader = await world.untilVoters(ids);
  await world.settled(world.keys(leader.id).set('banner', 'old'));
  const other = [...ids].findLast((id) => id !== leader.id) ?? '';
  return { world, leader, other };
}

const bannerOn = async (world: ListedWorld, id: string) =>
  (await world.settled(world.keys(id).get('banner')))?.content;

test('a bootstrap waits for every listed member, and the log names the silent one', async () => {
  const world = new ListedWorld();
  await world.start('abcd', 'abcde');
  await world.clock.advance(5000);
  expect(world.nodes.size).toBe(0);
  expect(world.warnings[0]).toMatch(/^a: .*: e at e is silent \(it is not on this network\)$/);
  await world.start('e', 'abcde');
  await world.untilVoters('abcde');
});

test('members with different lists bootstrap nothing until one list is corrected', async () => {
  const world = new ListedWorld();
  await world.start('ab', 'abc');
  await world.start('c', 'bc');
  await world.clock.advance(2000);
  expect(world.nodes.size).toBe(0);
  expect(world.warnings[0]).toContain('c has another list of members (b, c)');
  await world.stop('c');
  await world.start('c', 'abc');
  await world.untilVoters('abc');
});

test('a list that grows from one to five starts no second cluster', async () => {
  const { world } = await bootstrapped('a');
  await world.stop('a');
  await world.start('bcde', 'abcde');
  await world.clock.advance(5000);
  expect(world.nodes.size).toBe(0);
  await world.start('a', 'abcde');
  await world.untilVoters('abcde');
  expect(await bannerOn(world, 'e')).toBe('old');
});

test('a listed member that never starts is not added, and delays nobody', async () => {
  const { world } = await bootstrapped('a');
  await world.stop('a');
  await world.start('abc', 'abcd');
  expect((await world.untilVoters('abc')).status().learners).toEqual([]);
});

test('a leader with a shorter list removes nobody', async () => {
  const { world } = await bootstrapped('abc');
  await world.stop('abc');
  for (const id of 'abc') await world.start(id, id);
  await world.clock.advance(2 * REPLACE_AFTER_MS);
  expect(world.leader?.status().voters).toEqual(['a', 'b', 'c']);
});

test('a lost store is replaced only after it has been silent for replaceAfterMs', async () => {
  const { world, leader, other } = await bootstrapped('abc');
  const { version } = leader.members();
  await world.stop(other);
  world.stores.delete(other);
  await world.start(other, 'abc');
  await world.clock.advance(REPLACE_AFTER_MS - 500);
  expect(leader.members().version).toBe(version);
  await world.untilVoters('abc');
  expect(await bannerOn(world, other)).toBe('old');
});

test('the next leader completes a replacement that was interrupted after the removal', async () => {
  const { world, leader, other } = await bootstrapped('abc');
  await world.stop(other);
  world.stores.delete(other);
  await world.start(other, 'abc');
  leader.on('members', ({ committed }) => {
    if (committed.voters.length === 2) void leader.close();
  });
  await world.clock.until(() => !leader.status().running);
  await world.stop(leader.id);
  await world.start(leader.id, 'abc');
  await world.untilVoters('abc');
  expect(await bannerOn(world, other)).toBe('old');
});

test('two members that lost their stores wait for the third, and found nothing', async () => {
  const { world } = await bootstrapped('abc');
  await world.stop('abc');
  for (const id of 'bc') world.stores.delete(id);
  await world.start('abc', 'abc');
  await world.clock.advance(2 * REPLACE_AFTER_MS);
  expect(world.leader).toBeUndefined();
  expect(world.nodes.get('b')?.status()).toMatchObject({ voters: [], last: 0 });
});

test('two stores under one id do not replace each other in turn', async () => {
  const { world, other } = await bootstrapped('abc');
  const replaced = [];
  for (let round = 0; round < 2; round++) {
    await world.stop(other);
    replaced.push(world.stores.get(other));
    world.stores.delete(other);
    await world.start(other, 'abc');
    await world.untilVoters('abc');
  }
  const { version } = (await world.untilVoters('abc')).members();
  for (const store of replaced) {
    await world.stop(other);
    world.stores.set(other, store as never);
    await world.start(other, 'abc');
    await world.clock.advance(2 * REPLACE_AFTER_MS);
    expect(world.leader?.members().version).toBe(version);
  }
  expect(world.warnings.join()).toContain('with a store that this cluster does not use');
});

test('an empty process with the same id and another address does not replace it', async () => {
  const { world, leader, other } = await bootstrapped('abc');
  const { version } = leader.members();
  await world.stop(other);
  world.stores.delete(other);
  await world.start(other, 'abc', { [other]: 'elsewhere' });
  await world.clock.advance(2 * REPLACE_AFTER_MS);
  expect(leader.members().version).toBe(version);
  expect(world.warnings.join()).toContain(`${other} is at elsewhere in its own list`);
});

test('a removed member that is still listed returns only by changeMembers', async () => {
  const { world, leader, other } = await bootstrapped('abc');
  await world.settled(leader.removeMember(other));
  await world.stop('abc');
  world.stores.delete(other);
  await world.start('abc', 'abc');
  await world.clock.advance(2 * REPLACE_AFTER_MS);
  const next = await world.untilVoters('abc'.replace(other, ''));
  expect(world.warnings.join()).toContain(`${other} was removed from the cluster`);
  await world.settled(next.changeMembers({ add: [{ id: other, address: other }] }));
  expect(await bannerOn(world, other)).toBe('old');
});

test('new addresses in the list become the addresses of the members', async () => {
  const { world } = await bootstrapped('abc');
  await world.stop('abc');
  await world.start('abc', 'abc', { a: 'a2', b: 'b2', c: 'c2' });
  const { committed } = (await world.untilVoters('abc')).members();
  expect(committed.voters.map(({ address }) => address)).toEqual(['a2', 'b2', 'c2']);
});

test('two clusters of one that are given a common list stay apart, and both say so', async () => {
  const { world } = await bootstrapped('a');
  await world.start('b', 'b');
  await world.stop('ab');
  await world.start('ab', 'ab');
  await world.clock.advance(1000);
  expect([...world.nodes.values()].map((node) => node.status().voters)).toEqual([['a'], ['b']]);
  expect(world.warnings.join()).toContain('a: b is listed, but belongs to another cluster');
  expect(world.warnings.join()).toContain('b: a is listed, but belongs to another cluster');
});

test('a wrong address in one list defers bootstrapping until it is corrected', async () => {
  const world = new ListedWorld();
  await world.start('b', 'ab');
  await world.start('a', 'ab', { b: 'typo' });
  await world.clock.advance(2000);
  expect(world.leader).toBeUndefined();
  expect(world.warnings.join()).toContain('b is at b in its own list, and at typo here');
  await world.stop('a');
  await world.start('a', 'ab');
  await world.untilVoters('ab');
});
