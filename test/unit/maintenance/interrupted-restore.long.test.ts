// A restore that ends between any two of its writes leaves nothing that a member or a tool accepts.
import { cpSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openCluster } from '../../../src/cluster/index.ts';
import { diskSystem } from '../../../src/disk/index.ts';
import { FileStorage } from '../../../src/file/index.ts';
import { LevelStorage } from '../../../src/level/index.ts';
import { recover, verify } from '../../../src/maintenance/index.ts';
import { listOf, open, recordingLogger, tempFolder } from '../../support/open-cluster/members.ts';

const REFUSAL = { code: 'ERR_STORE_CORRUPT', message: expect.stringContaining('unfinished') };

async function backedUp() {
  const { data, members } = (await listOf('abc'))('a');
  const [backup, to] = ['backup', 'new'].map((name) => join(tempFolder(), name));
  const old = await open({ data, id: 'a', members: members.slice(0, 1) });
  await old.keys('shop').set('limit', 1);
  await old.node.backup(backup);
  await old.close();
  const options = { cluster: 'restored', ...members[0] };
  const expectRefused = async (data) => {
    const member = { data, id: 'a', name: 'restored', logger: recordingLogger().logger };
    for (const start of [
      () => openCluster({ ...member, members: members.slice(0, 1) }),
      () => openCluster({ ...member, members }),
      () => FileStorage.open(data),
      () => LevelStorage.open(data),
    ]) {
      await expect(start().then((opened) => opened.close())).rejects.toMatchObject(REFUSAL);
    }
    expect((await verify(data)).findings).toMatchObject([{ problem: REFUSAL.message }]);
    const again = { ...options, cluster: 'third', untilDamage: true };
    await expect(recover(data, tempFolder(), again)).rejects.toMatchObject(REFUSAL);
    await expect(recover(backup, data, options)).rejects.toThrow('unfinished');
  };
  return { backup, expectRefused, options, to };
}

test.each(['copy', 'verify'])('a restore that fails in the step %s is refused', async (last) => {
  const { backup, expectRefused, options, to } = await backedUp();
  const onProgress = ({ step }) => {
    if (step === last) throw new Error('interrupted');
  };
  await expect(recover(backup, to, { ...options, onProgress })).rejects.toThrow('interrupted');
  await expectRefused(to);
});

test('a restore that is killed while it moves its files into place is refused', async () => {
  const { backup, expectRefused, options, to } = await backedUp();
  const { rename } = diskSystem.files;
  const images = [];
  const spy = vi.spyOn(diskSystem.files, 'rename').mockImplementation(async (from, path) => {
    await rename(from, path);
    if (join(path, '..') !== to) return;
    images.push(tempFolder());
    cpSync(to, images.at(-1), { recursive: true });
  });
  onTestFinished(() => spy.mockRestore());
  await recover(backup, to, options);
  expect(images.length).toBeGreaterThan(3);
  for (const image of images) await expectRefused(image);
  expect(existsSync(join(to, 'cluster.json'))).toBe(true);
});

test.each(['check', 'verify'])('a store that appears in the step %s is kept', async (when) => {
  const { backup, options, to } = await backedUp();
  const onProgress = ({ step }) => {
    if (step !== when) return;
    mkdirSync(to, { recursive: true });
    writeFileSync(join(to, 'vote'), '');
  };
  await expect(recover(backup, to, { ...options, onProgress })).rejects.toThrow('not empty');
  expect(readdirSync(to)).toEqual(['vote']);
});
