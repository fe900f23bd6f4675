// changeSettings on real nodes, while a new leader has yet to log its start settings.
import { createMemoryCluster } from 'coxswain';
import { changeSettings, KvMachine, readSettings } from 'coxswain/kv';
import { expect, onTestFinished, test } from 'vitest';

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
