// A cleanup job deletes the file of a snapshot that is still being written.
import { readdirSync, rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { diskSystem } from '../../src/disk/index.ts';
import { FileStorage } from '../../src/file/index.ts';
import { freeAddress, open, tempFolder } from '../support/open-cluster/members.ts';

async function losing(count) {
  const files = Object.create(diskSystem.files);
  let left = 0;
  files.rename = (from, to) => {
    if (from.endsWith('.saving') && left-- > 0) rmSync(from);
    return diskSystem.files.rename(from, to);
  };
  const openStorage = (folder) => FileStorage.open(folder, { system: { ...diskSystem, files } });
  const data = tempFolder();
  const cluster = await open({ data, members: `a=${await freeAddress()}`, openStorage });
  await cluster.keys('shop').set('tea', 1);
  left = count;
  return { cluster, data };
}

test('a member takes its snapshot again after two were deleted', async () => {
  const { cluster, data } = await losing(2);
  await cluster.node.takeSnapshot();
  expect(readdirSync(data, { recursive: true })).toContainEqual(
    expect.stringMatching(/\.snapshot$/),
  );
  await cluster.keys('shop').set('tea', 2);
});

test('a member stops after three snapshots in a row were deleted', async () => {
  const { cluster } = await losing(3);
  cluster.node.takeSnapshot().catch(() => undefined);
  await expect(cluster.closed).rejects.toMatchObject({
    code: 'ERR_STORE_FAILED',
    message: expect.stringContaining('3 snapshots in a row'),
  });
});
