// Bare nodes take no commands below the least version of their state machine.
import { combineMachines, createMemoryCluster, partOf } from 'coxswain';
import { KvClient, KvMachine } from 'coxswain/kv';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { NEWEST_KV_VERSION } from '../../src/kv/internal.ts';

const STEP = 'Stop all members, and start the new release';

/** `builds` has the version of the keys with which each member starts next. */
async function clusterOf(builds, wrap = (kv) => kv) {
  const clock = new ManualClock();
  const run = (promise) => clock.run(promise, 120_000);
  const stateMachine = async (id) =>
    wrap(Object.assign(await KvMachine.create(), builds[id] && { version: builds[id] }));
  const cluster = await run(createMemoryCluster({ size: 3, stateMachine, clock }));
  onTestFinished(() => run(cluster.close()));
  const node = (id) => cluster.nodes.find((each) => each.id === id);
  const upgrade = async (id) => {
    await run(cluster.stop(id));
    builds[id] = undefined;
    await run(cluster.start(id));
  };
  return { builds, clock, cluster, node, run, upgrade };
}

const keysOf = (proposer) => new KvClient({ proposer, namespace: 'n' });

test('the first commands of a new cluster get the features of the newest version', async () => {
  const { clock, cluster, run } = await clusterOf({});
  const keys = cluster.nodes.map(keysOf);
  await run(Promise.all(keys.map((each, at) => each.set(`k${at}`, at, { ttlMs: 1000 }))));
  await clock.advance(3000);
  expect(await run(Promise.all(keys.map((each, at) => each.get(`k${at}`))))).toEqual(
    Array(3).fill(undefined),
  );
});

test.each(['a', 'b', 'c'])('a new cluster serves although %s only has version 17', async (id) => {
  const { clock, cluster, run } = await clusterOf({ [id]: 17 });
  const writeAll = () => run(Promise.all(cluster.nodes.map((node) => keysOf(node).set('k', 1))));
  await writeAll();
  await clock.advance(20_000);
  await writeAll();
  expect(cluster.nodes.map((node) => node.status().machineVersion)).toEqual([17, 17, 17]);
});

test.each(['a', 'b'])('with %s leading, an upgraded member refuses commands', async (leader) => {
  const { clock, cluster, node, run, upgrade } = await clusterOf({ a: 16, b: 16, c: 16 });
  await run(cluster.leader());
  await upgrade('a');
  await clock.advance(5000);
  const present = await run(cluster.leader());
  if (present.id !== leader) await run(present.transferLeadership(leader));
  await clock.advance(10_000);
  const error = await run(
    keysOf(node('a'))
      .set('k', 1)
      .catch((it) => it),
  );
  expect(error).toMatchObject({ code: 'ERR_VERSION_UNSUPPORTED', outcome: 'not-applied' });
  expect(error.message).toContain(STEP);
  expect(cluster.nodes.map((each) => each.status())).toMatchObject(
    Array(3).fill({ running: true, machineVersion: 16, applied: node(leader).status().applied }),
  );

  await upgrade('b');
  await upgrade('c');
  await clock.advance(10_000);
  await run(keysOf(node('a')).set('k', 2));
  expect(node('a').status().machineVersion).toBe(NEWEST_KV_VERSION);
});

test('old data serves at version 17 although a member is down for good', async () => {
  const { builds, clock, cluster, node, run } = await clusterOf({ a: 16, b: 16, c: 16 });
  await run(keysOf(await run(cluster.leader())).set('old', 1));
  await clock.advance(5000);
  for (const id of 'abc') await run(cluster.stop(id));
  Object.assign(builds, { a: undefined, b: undefined });
  for (const id of 'ab') await run(cluster.start(id));
  await run(Promise.all(['a', 'b'].map((id) => keysOf(node(id)).set(id, 2))));
  expect((await run(keysOf(node('b')).get('old'))).content).toBe(1);
  expect(node('a').status().machineVersion).toBe(17);
});

test('combineMachines refuses a last row below version 17, and replays earlier rows', async () => {
  const kv = await KvMachine.create();
  expect(() => combineMachines({ kv }, [{ kv: 7 }, { kv: 16 }])).toThrow(
    `Keep the rows, and add one with kv: ${NEWEST_KV_VERSION}`,
  );
  const rows = [{ kv: 3 }, { kv: 17 }];
  const { cluster, run } = await clusterOf({}, (kv) => combineMachines({ kv }, rows));
  // Version 3 would refuse the TTL.
  await run(keysOf(partOf(cluster.nodes[0], 'kv')).set('k', 1, { ttlMs: 1000 }));
  expect(cluster.nodes[0].status().machineVersion).toBe(2);
});
