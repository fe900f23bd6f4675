// A member whose disk was lost comes back with the id and the configuration that it had: a process
// manager cannot give it others.
import { MemoryStorage } from 'coxswain';
import { afterEach, describe, expect, test } from 'vitest';
import { type Node, World } from '../support/cluster/nodes.ts';

let world: World;
afterEach(async () => {
  await world.close();
  expect(world.faults).toEqual([]);
});

const at = (id: string) => ({ id, address: id });

async function start(ids: string): Promise<Node> {
  world = new World(ids);
  for (const id of ids) await world.open(id);
  const leader = await world.elect(ids.charAt(0));
  await world.value(leader.propose('kept'));
  return leader;
}

async function stop(id: string): Promise<void> {
  const node = world.node(id);
  world.nodes.delete(id);
  await world.settled(node.close());
}

/** Opened until it stops by itself; what it said. */
async function refusalOf(id: string, storage: MemoryStorage): Promise<unknown> {
  await world.open(id, { storage });
  await world.clock.until(() => world.faults.length > 0);
  await stop(id);
  return world.faults.splice(0)[0];
}

describe('a first member whose disk was lost, opened with its unchanged bootstrap', () => {
  test('stops, and then waits on the same folder, without a vote', async () => {
    const leader = await start('abc');
    await stop('c');
    const storage = new MemoryStorage();
    expect(await refusalOf('c', storage)).toMatchObject({ code: 'ERR_IDENTITY_TAKEN' });
    const again = await world.open('c', { storage });
    await world.clock.advance(5000);
    const early = await world.settled(again.read(undefined, { timeoutMs: 500 }));
    expect(early).toMatchObject({
      reason: { message: expect.stringContaining('With a bare RaftNode: on the leader, ') },
    });
    // It is no voter of the old id: b and the empty c are no majority.
    await stop('b');
    const alone = await world.settled(leader.propose('alone', { timeoutMs: 1000 }));
    expect(alone).toMatchObject({ status: 'rejected' });
    await world.clock.advance(5000);
    expect(again.status()).toMatchObject({ role: 'follower', applied: 0 });
  });

  test.each([
    ['bootstrap', {}],
    ['join: true, as it was told', { bootstrap: undefined, join: true }],
  ])('joins on the folder of the refused start, with %s', async (_, options) => {
    const leader = await start('abc');
    await stop('c');
    const storage = new MemoryStorage();
    await refusalOf('c', storage);
    await world.value(leader.removeMember('c'));
    const again = await world.open('c', { storage, ...(options as object) });
    await world.value(leader.changeMembers({ add: [at('c')] }));
    expect(await world.value(again.read(undefined))).toEqual(['kept']);
    await stop('b');
    await world.value(leader.propose('by a and the new c'));
  });

  test('also joins when it was added before it was started at all', async () => {
    const leader = await start('abc');
    await stop('c');
    await world.value(leader.removeMember('c'));
    const added = world.settled(leader.changeMembers({ add: [at('c')] }));
    const storage = new MemoryStorage();
    expect(await refusalOf('c', storage)).toMatchObject({
      message: expect.stringContaining('Start c again'),
    });
    await world.open('c', { storage });
    expect(await added).toMatchObject({ status: 'fulfilled' });
  });
});

describe('the only first member of a cluster that has grown', () => {
  test('does not continue with a second cluster when its disk was lost', async () => {
    const leader = await start('a');
    for (const id of 'bc') await world.join(id);
    await world.value(leader.changeMembers({ add: [at('b'), at('c')] }));
    await stop('a');
    await world.clock.until(() =>
      ['b', 'c'].some((id) => world.node(id).status().role === 'leader'),
    );
    expect(await refusalOf('a', new MemoryStorage())).toMatchObject({
      code: 'ERR_IDENTITY_TAKEN',
      message: expect.stringContaining('started a second cluster'),
    });
  });
});
