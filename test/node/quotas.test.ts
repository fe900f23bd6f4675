// State machines that report quotas: what a leader refuses, what it defers, and who warns.
import { combineMachines, createMemoryCluster, partOf } from 'coxswain';
import { nodeReadings } from 'coxswain/monitor';
import { afterEach, expect, test, vi } from 'vitest';
import { World } from '../support/cluster/nodes.ts';
import { Recorder } from '../support/cluster/recorder.ts';

const refused = { code: 'ERR_QUOTA_EXCEEDED', outcome: 'not-applied', retryable: true };

/** Each character of a command takes ten bytes, and `clear` frees them all. */
class Bounded extends Recorder {
  usedBytes = 0;
  limitBytes = 1000;

  override apply(command, context) {
    this.usedBytes = command === 'clear' ? 0 : this.usedBytes + 10 * command.length;
    return super.apply(command, context);
  }

  quotas() {
    const { limitBytes, usedBytes } = this;
    const roomy = { name: 'roomy', usedBytes: 2 ** 30, limitBytes: 2 ** 40, advice: '' };
    return [roomy, { name: 'text', usedBytes, limitBytes, advice: 'Send clear.' }];
  }

  isAllowedOverQuota(command) {
    if (command === 'malformed') throw new TypeError('malformed');
    return command === 'clear';
  }
}

let world: World | undefined;
afterEach(() => world?.close());

async function start(limitBytes = 1000) {
  world = new World('abc');
  const machines = [...'abc'].map(() => Object.assign(new Bounded(), { limitBytes }));
  const warnings: string[] = [];
  for (const [at, id] of [...'abc'].entries()) {
    const warn = (_, message) => warnings.push(`${id}: ${message}`);
    const logger = { debug() {}, info() {}, warn, error() {} };
    await world.open(id, { stateMachine: machines[at], logger });
  }
  return { leader: await world.elect('a'), machine: machines[0], warnings, world };
}

test('a full leader refuses own, forwarded and session commands until there is room', async () => {
  const { leader, world } = await start();
  const other = world.node('b');
  await world.value(leader.propose('x'.repeat(100)));
  const sessions = [
    await world.value(leader.openSession()),
    await world.value(other.openSession()),
  ];
  const { last } = leader.status();
  const message =
    "the state has reached its quota 'text' on the leader, a: 1000 of 1000 bytes are used. " +
    'Send clear.';
  for (const proposer of [leader, other, ...sessions]) {
    for (const command of ['x', 'malformed']) {
      const result = await world.settled(proposer.propose(command), 100);
      expect(result).toMatchObject({ reason: { ...refused, message } });
    }
  }
  expect(leader.status()).toMatchObject({ last, waiting: 0 });
  expect(await world.value(other.read(undefined))).toHaveLength(1);
  await world.value(sessions[1].propose('clear'));
  for (const proposer of [leader, other, ...sessions]) await world.value(proposer.propose('x'));
});

test('a burst overshoots a quota only a little, and no command that fits is refused', async () => {
  const { leader, machine, world } = await start(20e6);
  const burst = Array.from({ length: 1000 }, () => leader.propose('x'.repeat(10_000)));
  const results = await world.value(Promise.allSettled(burst));
  expect(machine.usedBytes).toBeGreaterThanOrEqual(20e6);
  expect(machine.usedBytes).toBeLessThan(21.5e6);
  const outcomes = results.map((result) => result.reason?.code ?? 'applied');
  expect(outcomes.lastIndexOf('applied') + 1).toBe(outcomes.indexOf('ERR_QUOTA_EXCEEDED'));
  expect(new Set(outcomes).size).toBe(2);
});

test('far from its quotas a leader does not ask about single commands', async () => {
  const { leader, machine, world } = await start();
  const asked = vi.spyOn(machine, 'isAllowedOverQuota');
  await world.value(leader.propose('x'));
  expect(asked).not.toHaveBeenCalled();
});

test('a follower warns once near a quota and once at it, and has metrics for it', async () => {
  const { leader, warnings, world } = await start();
  const follower = world.node('b');
  const write = async (command) => {
    await world.value(leader.propose(command));
    await world.clock.advance(100);
    await world.value(follower.read(undefined));
    return warnings.filter((line) => line.startsWith('b: '));
  };
  expect(await write('x'.repeat(79))).toEqual([]);
  await write('x');
  const near = 'b: the state nears its quota, at which a leader refuses writes. Send clear.';
  expect(await write('x')).toEqual([near]);
  expect(follower.metrics().gauges).toMatchObject({ quotaUsedBytes: 810, quotaLimitBytes: 1000 });
  expect(nodeReadings(follower).read()).toContainEqual(['quota_used_ratio', 0.81, 'b']);
  expect(follower.metrics().health.reasons).toEqual([]);
  expect(await write('x'.repeat(19))).toEqual([near, expect.stringContaining('has reached')]);
  expect(follower.metrics().health.reasons).toEqual(['quota-reached']);
  await write('clear');
  expect(await write('x'.repeat(80))).toHaveLength(3);
});

test('a member stops with ERR_STATE_MACHINE if a quota has a misspelt field', async () => {
  const { leader, machine, world } = await start();
  machine.quotas = () => [{ name: 'text', used: 1, limitBytes: 1, advice: '' }];
  const fault = new Promise((resolve) => leader.once('fault', resolve));
  await world.settled(leader.propose('x'));
  const message = expect.stringContaining('usedBytes');
  expect(await world.value(fault)).toMatchObject({ code: 'ERR_STATE_MACHINE', message });
});

test('a full part of a combined machine does not stop the other parts', async () => {
  const stateMachine = () =>
    combineMachines({ full: new Bounded(), roomy: new Bounded(), plain: new Recorder() }, [
      { full: 1, roomy: 1, plain: 1 },
    ]);
  await using cluster = await createMemoryCluster({ size: 1, stateMachine });
  const leader = await cluster.leader();
  const full = partOf(leader, 'full');
  await full.propose('x'.repeat(100));
  await expect(full.propose('x')).rejects.toMatchObject(refused);
  await partOf(leader, 'roomy').propose('x');
  await partOf(leader, 'plain').propose('x');
  await full.propose('clear');
  await full.propose('x');
});
