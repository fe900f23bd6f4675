// A write that has to wait stores what was passed, whatever the caller changes meanwhile.
import { byteValues } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { z } from 'zod';
import type { Cluster } from '../../src/cluster/index.ts';
import { onManualClock, open } from '../support/open-cluster/members.ts';

const EXPECTED = [1, 2, 3].map((count) => [count, `${count}`]);

async function writeFromOneBuffer(cluster: Pick<Cluster, 'keys'>) {
  const keys = cluster.keys('samples', { codec: byteValues() });
  const [buffer, labels] = [new Uint8Array(1), { count: '' }];
  const writes = [1, 2, 3].map((count) => {
    buffer[0] = count;
    labels.count = `${count}`;
    return keys.set(`bytes/${count}`, buffer, { labels });
  });
  await Promise.all(writes);
  const stored = [];
  for await (const each of keys.list('bytes/')) stored.push([each.content[0], each.labels.count]);
  return stored;
}

test('a buffer can be reused while its write waits for the session', async () => {
  const { cluster, settled } = await onManualClock();
  expect(await settled(writeFromOneBuffer(cluster))).toEqual(EXPECTED);
});

test('a buffer can be reused while its write waits for the start of the member', async () => {
  expect(await writeFromOneBuffer(await open({ data: ':memory:' }))).toEqual(EXPECTED);
});

test('a buffer can be reused while its write waits behind an asynchronous schema', async () => {
  const { cluster, settled } = await onManualClock();
  const schema = z.number().refine(async () => true);
  const first = cluster.keys('samples', { schema }).set('checked', 1);
  expect(await settled(writeFromOneBuffer(cluster))).toEqual(EXPECTED);
  await first;
});
