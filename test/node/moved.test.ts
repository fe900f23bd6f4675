// Members that are found at other addresses than before: the list follows them.
import { MemoryStorage, type Transport } from 'coxswain';
import { afterEach, expect, test } from 'vitest';
import { type Node, World } from '../support/cluster/nodes.ts';

let world: World;
afterEach(async () => {
  await world.close();
  expect(world.faults).toEqual([]);
});

const storages = new Map<string, MemoryStorage>();
const places = (ids: string, place: string) =>
  [...ids].map((id) => ({ id, address: `${id}${place}` }));

/** Where each member looks for c. */
const wanted = new Map<string, readonly string[]>();

function listening(id: string): Transport {
  const inner = world.network.transport(id);
  return {
    supports: inner.supports,
    open: inner.open.bind(inner),
    send: inner.send.bind(inner),
    close: () => inner.close(),
    setPeers: (peers) => {
      const c = peers.find((peer) => peer.id === 'c');
      if (c !== undefined) wanted.set(id, [c.address, ...(c.alternatives ?? [])]);
      inner.setPeers(peers);
    },
  };
}

async function open(id: string, place: string, named = place): Promise<Node> {
  const storage = storages.get(id) ?? new MemoryStorage();
  storages.set(id, storage);
  return world.open(id, {
    address: `${id}${place}`,
    bootstrap: places('abc', named),
    storage,
    transport: listening(id),
  });
}

async function stop(id: string): Promise<void> {
  const node = world.node(id);
  world.nodes.delete(id);
  await world.settled(node.close());
}

async function start(): Promise<Node> {
  storages.clear();
  world = new World('abc');
  for (const id of 'abc') await open(id, ':1');
  return world.elect('a');
}

const addressesAt = (node: Node) =>
  node
    .members()
    .committed.voters.map(({ address }) => address)
    .join(' ');

test('an address can be changed, and the member stays the same', async () => {
  const leader = await start();
  const { committed } = await world.value(
    leader.changeMembers({ move: [{ id: 'c', address: 'c:2' }] }),
  );
  expect(committed.voters.map(({ address }) => address)).toEqual(['a:1', 'b:1', 'c:2']);
  await world.clock.until(() => addressesAt(world.node('b')) === 'a:1 b:1 c:2');
  await stop('b');
  await world.value(leader.propose('by a and c'));
});

test('a member that does not exist cannot be moved, and none can be named twice', async () => {
  const leader = await start();
  const move = [{ id: 'd', address: 'd:2' }];
  expect(await world.settled(leader.changeMembers({ move }))).toMatchObject({
    reason: { code: 'ERR_INVALID_OPTION', message: 'move is "d"; accepted: a member, of a, b, c' },
  });
  const both = { remove: ['c'], move: [{ id: 'c', address: 'c:2' }] };
  expect(await world.settled(leader.changeMembers(both))).toMatchObject({
    reason: { code: 'ERR_INVALID_OPTION' },
  });
});

test('a member that is opened with a new address tells the others', async () => {
  await start();
  await stop('c');
  await open('c', ':2');
  await world.clock.until(() => addressesAt(world.node('b')) === 'a:1 b:1 c:2');
});

test('all members tell their new addresses, the leader too', async () => {
  await start();
  for (const id of 'abc') await stop(id);
  for (const id of 'abc') await open(id, ':2');
  await world.clock.until(() =>
    [...world.nodes.values()].every((node) => addressesAt(node) === 'a:2 b:2 c:2'),
  );
});

test('an address that bootstrap does not confirm is tried by all, but not listed', async () => {
  await start();
  await stop('c');
  await open('c', ':0', ':1');
  await world.clock.until(() => ['a', 'b'].every((id) => wanted.get(id)?.includes('c:0')));
  await world.clock.advance(20_000);
  expect(['a', 'b'].map((id) => wanted.get(id))).toEqual([
    ['c:1', 'c:0'],
    ['c:1', 'c:0'],
  ]);
  expect(addressesAt(world.node('b'))).toBe('a:1 b:1 c:1');
});

test('a change waits while a member announces its new address', async () => {
  const leader = await start();
  const moved = leader.changeMembers({ move: [{ id: 'c', address: 'c:2' }] });
  await world.clock.until(() => leader.members().effective !== leader.members().committed);
  await world.value(leader.removeMember('c'));
  await world.settled(moved);
  expect(addressesAt(leader)).toBe('a:1 b:1');
});
