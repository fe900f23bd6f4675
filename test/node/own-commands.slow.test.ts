// Commands that a machine itself wants in the log, and what KvMachine does with them: members are
// restarted with other settings, one after the other, and stay equal.
import { createMemoryCluster, type OwnCommandContext } from 'coxswain';
import { KvClient, KvMachine, type KvSettings } from 'coxswain/kv';
import { ManualClock } from 'coxswain/testkit';
import { afterEach, describe, expect, test } from 'vitest';
import { World } from '../support/cluster/nodes.ts';
import { Recorder } from '../support/cluster/recorder.ts';

let close: () => Promise<void> = async () => {};
afterEach(() => close());

/** Starts each of three members again with `next`, and returns the settings in force then. */
async function restartWith(
  before: Partial<KvSettings>,
  next: Partial<KvSettings>,
  hasSnapshot: boolean,
) {
  const clock = new ManualClock();
  const left = await Promise.all(
    [...Array(6)].map((_, at) => KvMachine.create(at < 3 ? before : next)),
  );
  const machines = left.slice(3);
  const cluster = await createMemoryCluster({
    stateMachine: () => left.shift() as KvMachine,
    clock,
    verifyEveryEntries: 10,
    snapshot: { keepEntries: 0 },
  });
  close = async () => {
    const closed = cluster.close();
    await clock.advance(5000);
    await closed;
  };
  const told: string[] = [];
  const write = async (count: number) => {
    for (let at = 0; at < count; at++) {
      const isLeader = () => cluster.nodes.find((node) => node.status().role === 'leader');
      await clock.until(() => isLeader() !== undefined);
      const proposer = isLeader();
      if (proposer === undefined) throw new Error('nobody leads');
      let isOver = false;
      const written = new KvClient({ proposer, namespace: 'n' }).set('k', at);
      void written.catch(() => {}).finally(() => (isOver = true));
      await clock.until(() => isOver);
    }
    await clock.advance(500);
  };
  await write(20);
  if (hasSnapshot) {
    const taken = Promise.all(cluster.nodes.map((node) => node.takeSnapshot()));
    await clock.advance(500);
    await taken;
  }
  for (const id of cluster.ids) {
    const stopped = cluster.stop(id);
    await clock.advance(5000);
    await stopped;
    const node = await cluster.start(id);
    node.on('divergence', () => told.push(`${id} differs`));
    node.on('fault', ({ message }) => told.push(`${id}: ${message}`));
    await clock.advance(1000);
    await write(20);
  }
  expect(told).toEqual([]);
  const digests = new Set(machines.map((machine) => machine.digest()));
  expect(digests.size).toBe(1);
  const [first] = machines;
  return first?.settings;
}

describe.each([true, false])('members that are restarted, with a snapshot: %s', (hasSnapshot) => {
  test('keep more once all of them are started with the new setting', async () => {
    const few = { keepRevisions: 5, keepVersions: 2 };
    const settings = await restartWith(few, { ...few, keepVersions: 1000 }, hasSnapshot);
    expect(settings).toMatchObject({ keepRevisions: 5, keepVersions: 1000 });
  });

  test('do not keep less while only some are started with the new setting', async () => {
    const many = { keepRevisions: 100, keepVersions: 50 };
    const settings = await restartWith(many, { keepRevisions: 5, keepVersions: 2 }, hasSnapshot);
    expect(settings).toMatchObject(many);
  });
});

test('a machine that always wants another command does not fill the log', async () => {
  class Greedy extends Recorder {
    ownCommand({ members }: OwnCommandContext): string {
      return `of ${members}`;
    }
  }
  const world = new World('a');
  close = () => world.close();
  const machine = new Greedy();
  await world.open('a', { stateMachine: machine });
  await world.elect('a');
  await world.clock.advance(1000);
  expect(machine.query()).toContain('of 1');
  // At most one in a heartbeat, which is 20 ms.
  expect(machine.query().length).toBeLessThanOrEqual(51);
});
