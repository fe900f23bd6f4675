// A store for one process is opened with other settings: nobody else has to agree.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { KvClient, type KvSettings } from 'coxswain/kv';
import { LevelVersionStore } from 'coxswain/level';
import { afterEach, beforeEach, expect, test } from 'vitest';

let folder = '';
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'settings-'));
});
afterEach(() => rm(folder, { recursive: true }));

/** What is kept of a key after ten more writes, and the settings in force. */
async function write(settings: Partial<KvSettings>) {
  await using store = await LevelVersionStore.open(folder, settings);
  const keys = new KvClient<number>({ proposer: store, namespace: 'n' });
  for (let at = 0; at < 10; at++) await keys.set('a', at);
  const [latest] = await keys.history('a');
  const { length } = await keys.history('a');
  return { length, site: latest?.stamp.dot.site, settings: store.machine.settings };
}

test('settings that are given take effect at once, the others stay', async () => {
  const first = await write({ site: 'phone@1', keepRevisions: 1, keepVersions: 3 });
  expect(first).toMatchObject({ length: 3, site: 'phone@1' });
  const more = await write({ keepVersions: 8 });
  expect(more).toMatchObject({ length: 8, site: 'phone@1', settings: { keepRevisions: 1 } });
  const bare = await write({});
  expect(bare).toEqual(more);
  const less = await write({ keepVersions: 2, site: 'phone@2' });
  expect(less).toMatchObject({ length: 2, site: 'phone@2' });
});

test('the first write of a store that was given another site has its name', async () => {
  await write({ site: 'phone@1' });
  await using store = await LevelVersionStore.open(folder, { site: 'phone@2' });
  const keys = new KvClient<number>({ proposer: store, namespace: 'n' });
  await keys.set('b', 1);
  expect((await keys.get('b'))?.stamp.dot.site).toBe('phone@2');
});

test('a store that is opened with another site still has its first write as it was', async () => {
  await write({ site: 'phone@1' });
  await using store = await LevelVersionStore.open(folder, { site: 'phone@2' });
  const keys = new KvClient<number>({ proposer: store, namespace: 'n' });
  await keys.set('b', 1);
  expect((await keys.get('a', { version: 1 }))?.stamp.dot.site).toBe('phone@1');
  expect(store.machine.siteLog.closed).toEqual([{ site: 'phone@1', end: 10 }]);
});
