// What a damaged folder comes to, and what a store does with its own files.
import { ManualClock, SimulatedDisk } from 'coxswain/testkit';
import { describe, expect, test } from 'vitest';
import { FileSnapshotStore } from '../../../src/disk/snapshots/file-snapshot-store.ts';
import { headBytes } from '../../../src/disk/snapshots/snapshot-file.ts';
import { loadChecksum } from '../../../src/lib/checksum.ts';
import { FragileFiles, systemError } from '../../support/disk/fragile-files.ts';
import { collect, contentOf, save, snapshotOf } from '../../support/disk/snapshots.ts';

const [old, latest] = [snapshotOf('old', 1, 50), snapshotOf('latest', 2, 100)];
const PATH = '/snapshots/latest.snapshot';

const open = (files: FragileFiles) => FileSnapshotStore.open('/snapshots', files);

/** A folder with both, in which something is changed while nobody has it open. */
async function changed(change: (bytes: Uint8Array, files: FragileFiles) => Uint8Array) {
  const files = new FragileFiles();
  const store = await open(files);
  await save(store, old);
  await save(store, latest);
  await store.close();
  files.put(PATH, change(files.get(PATH), files));
  return open(files);
}

async function expectRefused(store: FileSnapshotStore, code: string): Promise<void> {
  const refusal = { code, message: expect.stringContaining(PATH) };
  await expect(store.latest()).rejects.toMatchObject(refusal);
  await expect(collect(store.read('latest'))).rejects.toMatchObject(refusal);
}

describe('a damaged snapshot', () => {
  test('is refused if any byte of its head has changed', async () => {
    const bytes = headBytes(latest);
    for (let at = 0; at < bytes; at++) {
      for (const bit of [1, 128]) {
        const store = await changed((file) => file.with(at, (file[at] ?? 0) ^ bit));
        await expectRefused(store, 'ERR_STORE_CORRUPT');
      }
    }
  });

  test('is refused wherever it is cut off, and if it is too long', async () => {
    const bytes = headBytes(latest) + latest.bytes;
    for (let length = 0; length < bytes; length++) {
      const store = await changed((file) => file.slice(0, length));
      await expectRefused(store, 'ERR_STORE_CORRUPT');
    }
    const store = await changed((file) => Uint8Array.of(...file, 0));
    await expectRefused(store, 'ERR_STORE_CORRUPT');
  });

  test('is refused under the name of another snapshot', async () => {
    const store = await changed((_, files) => files.get('/snapshots/old.snapshot'));
    await expectRefused(store, 'ERR_STORE_CORRUPT');
  });

  test('is refused with an error that says what to do', async () => {
    const store = await changed(() => new Uint8Array(5));
    await expect(store.latest()).rejects.toThrow(/only 5 bytes.*Keep this data directory/);
  });

  test('does not affect other snapshots, and can be pruned', async () => {
    const store = await changed((file) => file.fill(0));
    expect(await collect(store.read('old'))).toEqual(contentOf(old));
    await store.prune(['old']);
    expect(await store.latest()).toEqual(old);
  });

  test('is refused when it is damaged while the store is open', async () => {
    const files = new FragileFiles();
    const store = await open(files);
    await save(store, latest);
    files.put(PATH, files.get(PATH).slice(0, -1));
    const reading = collect(store.read('latest'));
    await expect(reading).rejects.toMatchObject({ code: 'ERR_STORE_CORRUPT' });
  });
});

test('a snapshot in a newer format is refused with ERR_STORE_FORMAT', async () => {
  const checksum = await loadChecksum();
  const store = await changed((file) => {
    file[20] = 2;
    const sum = checksum(file.subarray(16, headBytes(latest)), 0n);
    new DataView(file.buffer).setBigUint64(8, sum);
    return file;
  });
  await expectRefused(store, 'ERR_STORE_FORMAT');
});

describe('FileSnapshotStore', () => {
  test('does not touch other files', async () => {
    const files = new FragileFiles();
    const names = ['notes.txt', 'Copy of a.snapshot', '.snapshot'].map(
      (name) => `/snapshots/${name}`,
    );
    for (const name of names) files.put(name, new Uint8Array(3));
    const store = await open(files);
    await store.prune([]);
    expect(await store.latest()).toBeUndefined();
    expect(files.paths).toEqual(names);
  });

  test.each(['', '../up', 'A', 'a.b', 'a'.repeat(121)])('refuses the id %j', async (id) => {
    const files = new FragileFiles();
    const store = await open(files);
    const refusal = { code: 'ERR_INVARIANT' };
    await expect(save(store, snapshotOf(id, 1, 5))).rejects.toMatchObject(refusal);
    await expect(store.receive(snapshotOf(id, 1, 5))).rejects.toMatchObject(refusal);
    expect(files.paths).toEqual([]);
  });

  test('saves one snapshot at a time', async () => {
    const store = await open(new FragileFiles());
    const saving = save(store, old);
    await expect(save(store, latest)).rejects.toMatchObject({ code: 'ERR_INVARIANT' });
    await saving;
    await save(store, latest);
  });

  test('keeps a partly received snapshot when it is closed', async () => {
    const files = new FragileFiles();
    const store = await open(files);
    await (await store.receive(latest)).write(contentOf(latest).subarray(0, 70));
    await store.close();
    const sink = await (await open(files)).receive(latest);
    expect(sink.received).toBe(70);
  });

  test('receives a damaged part again', async () => {
    const damage: readonly ((file: Uint8Array) => Uint8Array)[] = [
      (file) => file.with(30, 1 ^ (file[30] ?? 0)),
      (file) => file.slice(0, -1),
      () => new Uint8Array(0),
    ];
    for (const change of damage) {
      const files = new FragileFiles();
      const store = await open(files);
      await (await store.receive(latest)).write(contentOf(latest).subarray(0, 70));
      await store.close();
      files.put('/snapshots/latest.part', change(files.get('/snapshots/latest.part')));
      const sink = await (await open(files)).receive(latest);
      expect(sink.received).toBe(0);
    }
  });

  test('keeps a snapshot if replacing it fails', async () => {
    const files = new FragileFiles();
    const store = await open(files);
    await save(store, latest);
    files.hook = (call, path) => {
      if (call === 'syncFolder') throw systemError('EIO', path);
    };
    await expect(save(store, latest)).rejects.toMatchObject({ code: 'ERR_STORE_FAILED' });
    files.hook = () => undefined;
    await store.close();
    expect(await collect((await open(files)).read('latest'))).toEqual(contentOf(latest));
  });

  test('closes the file of an abandoned reader', async () => {
    const files = new FragileFiles();
    const store = await open(files);
    await save(store, latest);
    await store.read('latest').next();
    expect(files.openFiles).toBe(1);
    await store.close();
    expect(files.openFiles).toBe(0);
  });
});

test('a snapshot leaves the log some room on the disk, and nothing of itself', async () => {
  const MIB = 1024 * 1024;
  let least = Number.POSITIVE_INFINITY;
  const hook = () => {
    least = Math.min(least, disk.freeBytes);
    return undefined;
  };
  const disk = new SimulatedDisk({ clock: new ManualClock(), hook });
  const store = await FileSnapshotStore.open('/snapshots', disk.system.files);
  const saveMib = (id: string, count: number) => {
    async function* chunks() {
      for (let at = 0; at < count; at++) yield new Uint8Array(MIB);
    }
    return store.save(snapshotOf(id, 1, 0), chunks(), new AbortController().signal);
  };
  for (const [room, left] of [
    [12 * MIB, 3 * MIB],
    [2 * MIB, 0.9 * MIB],
  ] as const) {
    disk.freeBytes = room;
    least = room;
    await expect(saveMib('large', 12)).rejects.toMatchObject({ code: 'ERR_DISK_FULL' });
    expect(disk.freeBytes).toBe(room);
    expect(least).toBeGreaterThan(left);
  }
  disk.freeBytes = 12 * MIB;
  await saveMib('small', 7);
  expect(await store.latest()).toMatchObject({ id: 'small' });
});
