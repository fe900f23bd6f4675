// Members serve from version 17 of the keys on.
import { expect, test } from 'vitest';
import { withKeysVersion } from '../support/cluster/earlier-keys.ts';
import { testCluster } from '../support/cluster/test-cluster.ts';

const STEP = 'Stop all members, and start the new release';
const set = (member, key) => member.keys('app').set(key, 1);

test('beside older members, a member is not ready, and refuses writes with the step', async () => {
  const cluster = await withKeysVersion(16, () => testCluster({ workers: 0 }));
  const { clock, run } = cluster;
  await run(set(cluster.members[0], 'old'));
  await cluster.stop('c');
  const upgraded = await cluster.start('c');
  const error = await run(set(upgraded, 'refused').catch((it) => it));
  expect(error).toMatchObject({ code: 'ERR_VERSION_UNSUPPORTED', outcome: 'not-applied' });
  expect(error.message).toContain(STEP);
  await expect(run(upgraded.ready({ timeoutMs: 1000 }))).rejects.toThrow(STEP);
  await run(set(cluster.members[0], 'beside'));
  await clock.advance(1000);
  expect(upgraded.node.status().applied).toBe(cluster.members[0].node.status().applied);

  for (const id of 'ab') await cluster.stop(id);
  await cluster.start('a');
  await run(upgraded.ready());
  await run(set(upgraded, 'new'));
  const stored = ['old', 'refused', 'beside'].map((key) => upgraded.keys('app').get(key));
  expect((await run(Promise.all(stored))).map((each) => each?.content)).toEqual([1, undefined, 1]);
});

test.each([1, 3])('%i members open old data without a refusal', async (size) => {
  const cluster = await withKeysVersion(11, () => testCluster({ size, workers: 0 }));
  const ids = [...'abc'.slice(0, size)];
  await cluster.run(set(cluster.members[0], 'old'));
  for (const id of ids) await cluster.stop(id);
  const first = await cluster.start('a');
  const written = set(first, 'new');
  if (size > 1) await cluster.start('b');
  await cluster.run(written);
  expect(first.node.status().machineVersion).toBeGreaterThanOrEqual(17);
  expect(JSON.stringify(cluster.lines)).not.toContain(STEP);
});
