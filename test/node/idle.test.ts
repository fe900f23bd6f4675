// How often a leader wakes the others while nothing happens.
import { afterEach, expect, test } from 'vitest';
import { World } from '../support/cluster/nodes.ts';

let world: World;
afterEach(async () => {
  await world.close();
  expect(world.faults).toEqual([]);
});

async function start(options = {}) {
  world = new World('abc');
  const defaults = { heartbeatMs: undefined, electionTimeoutMs: undefined, ...options };
  for (const id of 'abc') await world.open(id, defaults);
  await world.clock.advance(5000);
  const [leader, follower, other] = [...world.nodes.values()].sort(
    (x, y) => Number(y.status().role === 'leader') - Number(x.status().role === 'leader'),
  );
  const heartbeatsIn = async (ms: number) => {
    const before = follower.metrics().counters.receivedFrames;
    await world.clock.advance(ms);
    return follower.metrics().counters.receivedFrames - before;
  };
  return { leader, other, heartbeatsIn };
}

test('a leader sends four heartbeats a second, and ten while a follower is silent', async () => {
  const { heartbeatsIn, leader, other } = await start();
  const { term } = leader.status();
  expect(await heartbeatsIn(10_000)).toBe(40);
  world.network.isolate(other.id);
  await world.clock.advance(1000);
  expect(await heartbeatsIn(1000)).toBe(10);
  world.network.heal();
  await world.clock.advance(1000);
  expect(await heartbeatsIn(1000)).toBe(4);
  expect(leader.status()).toMatchObject({ role: 'leader', term });
});

test('a heartbeatMs that was given holds while idle, also after configure', async () => {
  const given = await start({ heartbeatMs: 100 });
  expect(await given.heartbeatsIn(1000)).toBe(10);
  await world.close();
  const { heartbeatsIn, leader } = await start();
  leader.configure({ heartbeatMs: 50 });
  await world.clock.advance(250);
  expect(await heartbeatsIn(1000)).toBe(20);
});

test('a short election timeout keeps frequent heartbeats', async () => {
  const { heartbeatsIn } = await start({ electionTimeoutMs: [300, 600] });
  expect(await heartbeatsIn(1000)).toBe(10);
});

async function startAlone(options = {}) {
  world = new World('a');
  const node = await world.open('a', {
    heartbeatMs: 50,
    electionTimeoutMs: [150, 300],
    ...options,
  });
  await world.clock.advance(3000);
  const turnsIn = async (ms: number) => {
    const before = node.metrics().counters.turns;
    await world.clock.advance(ms);
    return node.metrics().counters.turns - before;
  };
  return { node, turnsIn };
}

test('a lone member wakes once a second, until stall.loopMs is lowered', async () => {
  const { node, turnsIn } = await startAlone();
  expect(await turnsIn(10_000)).toBe(10);
  expect(node.metrics().health.cluster.canCommit).toBe(true);
  node.configure({ stall: { loopMs: 100 } });
  await world.clock.advance(50);
  expect(await turnsIn(1000)).toBe(20);
});

test('a lone member that has just fallen asleep sends heartbeats to a new member', async () => {
  const { node } = await startAlone();
  const timing = { heartbeatMs: 50, electionTimeoutMs: [150, 300] } as const;
  const added = await world.open('b', { ...timing, bootstrap: undefined, join: true });
  const leaders: unknown[] = [];
  added.on('leader', ({ leader }) => leaders.push(leader));
  const change = node.changeMembers({ add: [{ id: 'b', address: 'b' }] });
  await world.clock.advance(2000);
  await change;
  expect(leaders).toEqual(['a']);
});
