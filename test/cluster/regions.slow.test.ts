// Whole members in simulated time: where the leader is, and when a restarted member is ready.
import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { loadChecksum } from '../../src/lib/checksum.ts';
import { World } from '../../tools/sim/swarm/world/world.ts';

const shop = defineMachine({ strict: true, state: () => ({}), commands: { order() {} } });

/** The story begins with a as the leader. */
async function play(features: string[], story: (world: World, hosts) => Promise<void>) {
  await loadChecksum();
  const plan = { seed: 1, size: 3, ending: 'calm', features, events: [] };
  const world = new World(plan, { machinesOf: () => ({ shop }), start() {} });
  const run = async () => {
    for (const host of world.members) host.start();
    await world.until(() => world.members.every(({ isReady }) => isReady), 30_000);
    if (world.leader.id !== 'a') await world.leader.node.transferLeadership('a');
    await world.wait(2000);
    await story(world, Object.fromEntries(world.hosts));
  };
  await world.run(run()).finally(() => world.members.map((host) => host.process?.end()));
}

test('leadership returns to a preferred member, unless an operator has moved it', () =>
  play(['preferred-leaders'], async (world, { a }) => {
    await a.node.owner.stepAside('c', 1000);
    await world.wait(13_000);
    expect(world.leader.id).toMatch(/a|b/);
    await world.leader.node.transferLeadership('c');
    await world.wait(50_000);
    expect(world.leader.id).toBe('c');
  }));

test('a closing leader chooses a preferred successor, although another one answers first', () =>
  play(['preferred-leaders'], async (world, { a }) => {
    const carry = world.network.carry.bind(world.network);
    world.network.carry = (from, ...rest) => {
      world.network.delayMs = from === 'b' ? [20, 20] : [0, 0];
      return carry(from, ...rest);
    };
    await world.wait(1000);
    await a.stop();
    expect(world.leader.id).toBe('b');
  }));

test('a long write on narrow links causes no election among members', () =>
  play([], async (world, { a }) => {
    const { term } = a.node.status();
    world.network.bytesPerSec = 30_000;
    await a.process.cluster.keys('files').set('long', 'x'.repeat(90_000));
    expect(a.node.status()).toMatchObject({ role: 'leader', term });
  }));

async function restartApart(world: World, host) {
  await host.stop();
  world.network.cut('b', 'c');
  host.start();
  await world.wait(5000);
  expect(host.obstacle).toBe('it has not reached c yet, although other members have');
}

test('a restarted member is ready for good once it has reached every running voter', () =>
  play([], async (world, { b }) => {
    await restartApart(world, b);
    world.network.heal();
    await world.wait(500);
    world.network.cut('b', 'c');
    await world.wait(500);
    expect(b.obstacle).toBeUndefined();
  }));

test('a restarted member does not wait for a voter that has died', () =>
  play([], async (world, { b, c }) => {
    await restartApart(world, b);
    c.kill();
    await world.wait(500);
    expect(b.obstacle).toBeUndefined();
  }));

test('a restarted member stops waiting for a voter after a minute, and logs a warning', () =>
  play([], async (world, { b }) => {
    await restartApart(world, b);
    await world.wait(60_000);
    expect(b.obstacle).toBeUndefined();
    expect(world.trace.join()).toContain('cannot reach every running voter');
  }));
