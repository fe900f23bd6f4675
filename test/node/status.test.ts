// What a member says of itself, beside what the metrics count.
import { createMemoryCluster, type LeaderEvent } from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { afterEach, expect, test } from 'vitest';
import { World } from '../support/cluster/nodes.ts';

let world: World | undefined;
afterEach(async () => {
  await world?.close();
  world = undefined;
});

async function open(ids: string): Promise<World> {
  world = new World(ids);
  for (const id of ids) await world.open(id);
  await world.elect(ids.charAt(0));
  return world;
}

test('every member shows the same id of its cluster, a new one once it was added', async () => {
  const machines = [await KvMachine.create(), await KvMachine.create(), await KvMachine.create()];
  const stateMachine = () => machines.shift() as KvMachine;
  await using cluster = await createMemoryCluster({ size: 2, stateMachine });
  const leader = await cluster.leader();
  const joined = await cluster.join('c');
  const { cluster: id } = leader.status();
  expect(joined.status().cluster).toBe(`${id.slice(0, 8)}00000000`);
  await leader.changeMembers({ add: [{ id: 'c', address: 'c' }] });
  await joined.read({ type: 'get', namespace: 'n', key: 'a' });
  expect(cluster.nodes.map((node) => node.status().cluster)).toEqual([id, id, id]);
});

test('the terms show where the log of a lost leader parts from the others', async () => {
  const world = await open('abc');
  const { clock, network } = world;
  await world.value(world.node('a').propose('shared'));
  await clock.advance(100);
  network.isolate('a');
  const lost = world.node('a').propose('alone');
  lost.catch(() => undefined);
  await clock.until(() => ['b', 'c'].some((id) => world.node(id).status().role === 'leader'));
  await clock.advance(100);
  const [old, next] = [world.node('a').status(), world.node('b').status()];
  // The logs have the same length, and their last entries are not the same.
  expect(old.last).toBe(next.last);
  expect(next.terms.at(-1)?.term).toBeGreaterThan(old.terms.at(-1)?.term ?? 0);
  expect(next.terms.at(-1)?.from).toBe(next.last);
  expect(old.terms).toEqual(next.terms.slice(0, -1));
});

test('a status shows the election timeout that is in force', async () => {
  world = new World('ab');
  const timeouts = [
    [150, 300],
    [400, 900],
  ] as const;
  await world.open('a', { electionTimeoutMs: timeouts[0] });
  await world.open('b', { electionTimeoutMs: timeouts[1] });
  expect(['a', 'b'].map((id) => world?.node(id).status().electionTimeoutMs)).toEqual(timeouts);
});

test('the leader event says for how long no leader was heard', async () => {
  const world = await open('abc');
  const { clock, network } = world;
  const events: (LeaderEvent & { readonly atMs: number })[] = [];
  world.node('b').on('leader', (event) => void events.push({ ...event, atMs: clock.now() }));
  await clock.advance(500);
  const cutMs = clock.now();
  network.isolate('a');
  await clock.until(() => events.some(({ leader }) => leader !== undefined));
  expect(events[0]?.leader).toBeUndefined();
  expect(events.at(-1)?.leader).toMatch(/[bc]/);
  // The last heartbeat came at most one interval before the network was cut.
  for (const { atMs, silentMs = 0 } of [events[0], events.at(-1)].filter((e) => e !== undefined)) {
    expect(atMs - silentMs).toBeGreaterThanOrEqual(cutMs - 25);
    expect(atMs - silentMs).toBeLessThanOrEqual(cutMs + 5);
  }
});

test('a new leader says that it does not know how far a silent follower has come', async () => {
  const world = await open('abc');
  const { clock, network } = world;
  network.isolate('c');
  world
    .node('a')
    .transferLeadership('b')
    .catch(() => undefined);
  await clock.until(() => world.node('b').status().role === 'leader');
  await clock.advance(100);
  const { followers } = world.node('b').status();
  const known = Object.fromEntries(followers.map(({ id, isMatchKnown }) => [id, isMatchKnown]));
  expect(known).toEqual({ a: true, c: false });
});
