// A store for one process on FileStorage, on a simulated disk.
import { FileVersionStore, type FileVersionStoreOptions } from 'coxswain/file';
import { KvClient, type KvSettings } from 'coxswain/kv';
import { LevelVersionStore } from 'coxswain/level';
import { ManualClock, SimulatedDisk } from 'coxswain/testkit';
import { beforeEach, expect, test } from 'vitest';

const MIB = 1024 * 1024;

let disk: SimulatedDisk;
beforeEach(() => {
  disk = new SimulatedDisk({ clock: new ManualClock() });
  disk.freeBytes = 48 * MIB;
});

function open(
  settings: Partial<KvSettings> = {},
  options: FileVersionStoreOptions = {},
): Promise<FileVersionStore> {
  return FileVersionStore.open('/data', settings, { system: disk.system, ...options });
}

const clientOf = (proposer: FileVersionStore) =>
  new KvClient<number>({ proposer, namespace: 'device' });

test('a store keeps its versions and settings over a power cut', async () => {
  const first = await open({ site: 'phone@1', keepRevisions: 1, keepVersions: 3 });
  for (let at = 0; at < 5; at++) await clientOf(first).set('a', at);
  const { keepBytes = 0 } = first.machine.settings;
  expect(Math.round(keepBytes / MIB)).toBe(6);
  disk.cutPower();
  await using store = await open({ keepVersions: 2 });
  expect((await clientOf(store).get('a'))?.content).toBe(4);
  await clientOf(store).set('a', 5);
  expect(await clientOf(store).history('a')).toHaveLength(2);
  expect(store.machine.settings).toMatchObject({ site: 'phone@1', keepBytes });
});

test('a store on a small disk replaces its log by snapshots, and goes on', async () => {
  disk.freeBytes = 3 * MIB;
  const limits = { minFreeBytes: 1, snapshot: { everyBytes: 100_000 } };
  await using store = await open({ keepBytes: 1, keepRevisions: 1 }, limits);
  const keys = new KvClient<string>({ proposer: store, namespace: 'device' });
  // Twice as much as the disk has room for.
  const text = 'x'.repeat(60_000);
  for (let at = 0; at < 100; at++) await keys.set('a', `${at}${text}`);
  expect((await keys.get('a'))?.content).toBe(`99${text}`);
});

test('a store refuses writes while there is less free space than it was told to keep', async () => {
  await using store = await open({}, { minFreeBytes: 49 * MIB });
  await expect(clientOf(store).set('a', 1)).rejects.toMatchObject({ code: 'ERR_DISK_FULL' });
});

test('a folder of LevelVersionStore is refused, with what to do', async () => {
  const other = await LevelVersionStore.open('/data', {}, { system: disk.system });
  await other.close();
  await expect(open()).rejects.toMatchObject({
    code: 'ERR_STORE_FORMAT',
    message: expect.stringContaining('coxswain log convert'),
  });
});

test('an option that is refused leaves the folder unlocked', async () => {
  const options = { snapshot: { keepEntries: 0.5 } };
  await expect(open({}, options)).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
  await (await open()).close();
});

test('closing replaces a long log by a snapshot, but not a short one', async () => {
  const snapshotAfter = async (length: number) => {
    const proposer = await open();
    await new KvClient<string>({ proposer, namespace: 'device' }).set('a', 'x'.repeat(length));
    await proposer.close();
    await using again = await open();
    return again.status().snapshot?.index;
  };
  expect(await snapshotAfter(10)).toBeUndefined();
  const index = await snapshotAfter(100_000);
  expect(index).toBeGreaterThan(0);
  expect(await snapshotAfter(10)).toBe(index);
});
