// A leader whose session table is full closes idle sessions to make room for new ones.
import type { Session } from 'coxswain';
import { afterEach, describe, expect, test } from 'vitest';
import { type Node, World } from '../support/cluster/nodes.ts';
import { Recorder } from '../support/cluster/recorder.ts';

const expired = { reason: { code: 'ERR_SESSION_EXPIRED' } };
let world: World;
let machines: Recorder[];

afterEach(() => world.close());

async function start(max: number): Promise<Node> {
  world = new World('abc');
  machines = [];
  for (const id of 'abc') {
    const stateMachine = new Recorder();
    machines.push(stateMachine);
    await world.open(id, { stateMachine, sessions: { max } });
  }
  return world.elect('a');
}

const open = (id: string): Promise<Session<string, number>> =>
  world.value(world.node(id).openSession());

async function expectApplied(...commands: readonly string[]): Promise<void> {
  await world.clock.advance(200);
  for (const machine of machines) expect(machine.query()).toEqual(commands);
}

describe('sessions in a full table', () => {
  test('make room by evicting the least recently used, on every member', async () => {
    await start(3);
    const [oldest, second, third] = [await open('c'), await open('a'), await open('b')];
    await world.clock.advance(100);
    await world.value(oldest.propose('x'));
    await world.clock.advance(3100);
    await open('b');
    expect(await world.settled(second.propose('lost'))).toMatchObject(expired);
    // It was the next in line when the leader sorted the sessions.
    await world.value(third.propose('y'));
    await open('a');
    expect(await world.settled(oldest.propose('lost'))).toMatchObject(expired);
    await world.value(third.propose('z'));
    await expectApplied('x', 'y', 'z');
    expect([...'abc'].map((id) => world.node(id).status().sessions)).toEqual([3, 3, 3]);
  });

  test('evict one idle session for each of many that are opened at once', async () => {
    await start(8);
    const openMany = (ids: string) =>
      world.value(Promise.all([...ids].map((id) => world.node(id).openSession())));
    const idle = await openMany('aaaaaaaa');
    await world.clock.advance(3100);
    await openMany('abcabc');
    const results = await world.value(Promise.allSettled(idle.map((each) => each.propose('x'))));
    expect(results.map(({ status }) => status === 'fulfilled').indexOf(true)).toBe(6);
    await expectApplied('x', 'x');
  });

  test('are not evicted while a command of theirs waits for the log', async () => {
    const leader = await start(2);
    const [oldest, second] = [await open('a'), await open('a')];
    await world.clock.advance(3100);
    await world.value(Promise.all([leader.openSession(), oldest.propose('x')]));
    expect(await world.settled(second.propose('lost'))).toMatchObject(expired);
  });

  test('never apply a command again after its session was evicted', async () => {
    const leader = await start(1);
    const name = { session: await world.value(leader.relay.open({})), sequence: 1, floor: 0 };
    await world.value(leader.relay.propose(name, 'x', {}));
    await world.clock.advance(3100);
    await open('b');
    const again = world.node('c').relay.propose(name, 'x', {});
    expect(await world.settled(again)).toMatchObject(expired);
    await expectApplied('x');
  });

  test('make a client wait until one is idle, and name the limit if time runs out', async () => {
    await start(1);
    const first = await open('a');
    const { relay } = world.node('b');
    expect(await world.settled(relay.open({ timeoutMs: 1000 }))).toMatchObject({
      reason: { code: 'ERR_TIMEOUT', message: expect.stringContaining('sessions.max') },
    });
    expect(await world.value(relay.open({ timeoutMs: 4000 }))).toBeGreaterThan(first.id);
  });
});
