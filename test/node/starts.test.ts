// What a member can do right after it has opened.
import { combineMachines, createMemoryCluster } from 'coxswain';
import { KvClient, KvMachine } from 'coxswain/kv';
import { ManualClock } from 'coxswain/testkit';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Fleet } from '../support/cluster/fleet.ts';
import { World } from '../support/cluster/nodes.ts';

const local = { consistency: 'local' } as const;
const stateless = { apply: () => 0, snapshot: () => new Uint8Array(0), restore: () => undefined };

afterEach(() => void vi.restoreAllMocks());

describe('a local read right after a restart', () => {
  async function written(options = {}): Promise<Fleet> {
    const fleet = new Fleet({ ids: 'abc', options });
    await fleet.startAll();
    await fleet.world.elect('a');
    for (let round = 0; round < 3; round++) await fleet.propose(4, `round ${round}`);
    await fleet.inStep();
    return fleet;
  }

  test.each([
    ['a leader', 'a', {}],
    ['a follower', 'b', {}],
    ['a member with a snapshot', 'b', { snapshot: { everyEntries: 5, keepEntries: 0 } }],
  ])('shows all that %s had applied before it closed, alone', async (_, id, options) => {
    const fleet = await written(options);
    const before = await fleet.world.node(id).read(undefined, local);
    for (const each of 'cba') await fleet.stop(each);
    const read = (await fleet.start(id)).read(undefined, local);
    expect(before).toHaveLength(12);
    expect(await fleet.world.value(read)).toEqual(before);
    await fleet.world.close();
  });

  test('shows what the stored commit index covers after a crash', async () => {
    const fleet = await written();
    for (const each of 'bca') await fleet.crash(each);
    const read = (await fleet.start('b')).read(undefined, local);
    expect((await fleet.world.value(read)).length).toBeGreaterThanOrEqual(8);
    await fleet.world.close();
  });
});

describe('a lone voter', () => {
  test('leads without any time passing, also after a restart and beside a learner', async () => {
    const fleet = new Fleet({ ids: 'a' });
    const { world } = fleet;
    for (let start = 0; start < 3; start++) {
      const node = await fleet.start('a');
      await world.clock.settle();
      expect(node.status().role).toBe('leader');
      if (start === 1) {
        await fleet.join('b');
        await world.value(node.addLearner({ id: 'b', address: 'b' }));
      }
      await fleet.stop('a');
    }
    await world.close();
  });

  test('is not assumed by a member that waits to be added, nor by one of two', async () => {
    const world = new World('ab');
    const nodes = [await world.open('a'), await world.join('c')];
    await world.clock.settle();
    expect(nodes.map((node) => node.status().role)).toEqual(['follower', 'follower']);
    await world.close();
  });
});

describe('one state machine for several members', () => {
  test('is refused if it is a KvMachine, also as a part, and is free afterwards', async () => {
    const kv = await KvMachine.create();
    for (const stateMachine of [() => kv, () => combineMachines({ kv }, [{ kv: 17 }])]) {
      await expect(createMemoryCluster({ stateMachine } as never)).rejects.toMatchObject({
        code: 'ERR_INVALID_OPTION',
        message: expect.stringContaining("'a' and 'b' were given the same KvMachine"),
      });
    }
    await (await createMemoryCluster({ size: 1, stateMachine: () => kv })).close();
  });

  test('gets a warning if it is another machine', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    await (await createMemoryCluster({ stateMachine: () => ({ ...stateless }) })).close();
    expect(warn).not.toHaveBeenCalled();
    await (await createMemoryCluster({ size: 2, stateMachine: () => stateless })).close();
    expect(warn.mock.calls).toEqual([
      [expect.stringMatching(/same state machine/), expect.anything()],
    ]);
  });

  test('one after the other does not apply the log of a KvMachine twice', async () => {
    const [machine, clock] = [await KvMachine.create(), new ManualClock()];
    await using cluster = await createMemoryCluster({
      size: 1,
      clock,
      stateMachine: () => machine,
    });
    const keys = () => new KvClient({ proposer: cluster.node('a'), machine, namespace: 'n' });
    await Promise.all([keys().set('key', 1), clock.advance(10)]);
    await cluster.stop('a');
    await cluster.start('a');
    const [history] = await Promise.all([keys().history('key'), clock.advance(10)]);
    expect([history.length, machine.isEnded]).toEqual([1, false]);
  });
});

test('createMemoryCluster waits for a factory that returns a promise', async () => {
  const clock = new ManualClock();
  await using cluster = await createMemoryCluster({
    clock,
    stateMachine: () => KvMachine.create(),
  });
  await cluster.stop('b');
  await cluster.start('b');
  await clock.until(() => cluster.nodes.every((node) => node.status().machineVersion > 1));
  expect(new Set(cluster.ids.map((id) => cluster.machine(id).siteLog)).size).toBe(3);
});

describe('the status of an upgrade of the state machine', () => {
  const open = (world: World, id: string, version: number) => {
    return world.open(id, { stateMachine: { ...stateless, version } as never });
  };
  const upgrades = (world: World) => {
    return [...world.nodes.values()].map((node) => node.status().machineUpgrade);
  };

  test('is pending on every member for as long as one has not started', async () => {
    const world = new World('abcde');
    for (const id of 'abcd') await open(world, id, 2);
    for (let second = 0; second < 3; second++) {
      await world.clock.advance(1000);
      expect(new Set(upgrades(world))).toEqual(new Set(['pending']));
    }
    expect(world.node('a').status().leader).toBeDefined();
    await open(world, 'e', 2);
    await world.clock.advance(1000);
    expect(new Set(upgrades(world))).toEqual(new Set([undefined]));
    await world.close();
  });

  test.each(['a', 'c'])('is blocked while a member runs older code, and %s leads', async (id) => {
    const world = new World('abc');
    for (const each of 'abc') await open(world, each, each === 'c' ? 1 : 2);
    await world.clock.advance(1000);
    const leader = [...world.nodes.values()].find((node) => node.status().role === 'leader');
    if (leader !== undefined && leader.id !== id) await world.value(leader.transferLeadership(id));
    await world.clock.advance(3000);
    expect(upgrades(world)).toEqual(['blocked', 'blocked', undefined]);
    await world.close();
  });
});
