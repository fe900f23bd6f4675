// The data directory from make-custom-storage.ts.
import { join } from 'node:path';
import { MemoryNetwork } from 'coxswain';
import { purge } from 'coxswain/cluster';
import { LevelStorage } from 'coxswain/level';
import { expect, test } from 'vitest';
import { open } from '../support/open-cluster/members.ts';
import { unpack } from './unpack.ts';

test('a data directory with a custom storage from 0.6 opens only as it was written', async () => {
  const data = join(unpack('custom-storage-0.6'), 'a');
  const options = { data, createTransport: () => new MemoryNetwork().transport('a') };
  const openStorage = (directory: string) => LevelStorage.open(directory);
  await expect(open(options)).rejects.toMatchObject({ code: 'ERR_STORE_FORMAT' });
  await expect(open({ ...options, openStorage, id: 'b' })).rejects.toThrow('but was opened as b');
  const cluster = await open({ ...options, openStorage });
  expect((await cluster.keys('shop').get('limit'))?.content).toBe(7);
  await expect(purge(cluster)).rejects.toThrow('member a cannot erase');
});
