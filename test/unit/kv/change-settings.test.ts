// changeSettings on real nodes, while a new leader has yet to log its start settings.
import { combineMachines, createMemoryCluster, partOf } from 'coxswain';
import { changeSettings, KvMachine } from 'coxswain/kv';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { readSettings } from '../../../src/kv/index.ts';

async function open(size, settings) {
  const stateMachine = () => KvMachine.create({ ...settings });
  const cluster = await createMemoryCluster({ size, stateMachine });
  onTestFinished(() => cluster.close());
  return cluster;
}

/** The settings once every entry that was under way has been applied. */
async function settled(node) {
  await node.propose({ type: 'compact', revision: 0 });
  return (await readSettings(node)).settings;
}

test('the first settings of a cluster do not undo a change', async () => {
  const leader = await (await open(3, { keepVersions: 5, maxPins: 3 })).leader();
  await changeSettings(leader, { site: 'eu@1', keepVersions: 7 });
  expect(await settled(leader)).toMatchObject({ site: 'eu@1', keepVersions: 7, maxPins: 3 });
});

test.each(['a', 'abc'])('new start settings of members %s do not undo a change', async (ids) => {
  const settings = { keepVersions: 2, maxPins: 2 };
  const cluster = await open(ids.length, settings);
  await changeSettings(await cluster.leader(), { keepVersions: 3 });
  await Promise.all([...ids].map((id) => cluster.stop(id)));
  Object.assign(settings, { keepVersions: 5, maxPins: 3 });
  const nodes = await Promise.all([...ids].map((id) => cluster.start(id)));
  const node = ids === 'a' ? nodes[0] : await cluster.leader();
  await changeSettings(node, { keepVersions: 7 });
  expect(await settled(node)).toMatchObject({ keepVersions: 7, maxPins: 3 });
});

test('the start settings of a second part undo no later change', async () => {
  const clock = new ManualClock();
  const finish = async (promise) => {
    let isOver = false;
    void Promise.allSettled([promise]).then(() => (isOver = true));
    await clock.until(() => isOver);
    return promise;
  };
  const settings = { keepVersions: 5, maxPins: 5 };
  const stateMachine = async () => {
    const parts = { one: await KvMachine.create(settings), two: await KvMachine.create(settings) };
    return combineMachines(parts, [{ one: 17, two: 17 }]);
  };
  const cluster = await createMemoryCluster({ size: 1, stateMachine, clock });
  onTestFinished(() => finish(cluster.close()));
  // The start settings of the second part follow those of the first by a heartbeat.
  const change = async (node) => {
    await finish(changeSettings(partOf(node, 'two'), { keepVersions: 3 }));
    await clock.advance(1000);
    return finish(settled(partOf(node, 'two')));
  };
  expect(await change(cluster.nodes[0])).toMatchObject({ keepVersions: 3, maxPins: 5 });
  await finish(cluster.stop('a'));
  Object.assign(settings, { keepVersions: 9, maxPins: 9 });
  expect(await change(await cluster.start('a'))).toMatchObject({ keepVersions: 3, maxPins: 9 });
});

test('a member says once that its option differs, but not during a replay', async () => {
  const clock = new ManualClock();
  const warnings = [];
  const warn = (_, text) => text.includes('start options') && warnings.push(text);
  const logger = { debug() {}, info() {}, warn, error() {} };
  const settings = { keepVersions: 10 };
  const stateMachine = () => KvMachine.create({ ...settings });
  const cluster = await clock.run(createMemoryCluster({ size: 3, clock, logger, stateMachine }));
  onTestFinished(() => clock.run(cluster.close()));
  const leader = await clock.run(cluster.leader());
  const follower = cluster.ids.find((id) => id !== leader.id);
  const after = async (work) => {
    await clock.run(work);
    await clock.advance(3000);
    return warnings.splice(0);
  };
  const restart = async (keepVersions) => {
    settings.keepVersions = keepVersions;
    await clock.run(cluster.stop(follower));
    return after(cluster.start(follower));
  };
  const saying = (text) => expect.stringContaining(`keepVersions is ${text}`);
  expect(await restart(50)).toEqual([]);
  expect(await restart(5)).toEqual([saying('10, not 5')]);
  expect(await after(changeSettings(leader, { keepVersions: 1 }))).toHaveLength(3);
  expect(await restart(1)).toEqual([]);
  expect(await restart(50)).toEqual([saying('1, not 50')]);
  expect(await after(leader.transferLeadership(follower))).toEqual([]);
  expect(cluster.machine(follower).settings.keepVersions).toBe(1);
});
