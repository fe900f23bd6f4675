// The life of a snapshot store, ended or disturbed at every call that it makes to the system.
import { describe, expect, test } from 'vitest';
import type { SnapshotStore, StoredSnapshot } from '../../../src/contracts/index.ts';
import { FileSnapshotStore } from '../../../src/disk/snapshots/file-snapshot-store.ts';
import { CoxswainError } from '../../../src/errors.ts';
import { FragileFiles, type Survival, systemError } from '../../support/disk/fragile-files.ts';
import { collect, contentOf, save, snapshotOf } from '../../support/disk/snapshots.ts';

const FOLDER = '/snapshots';

/** What a power cut leaves of what was not synced. */
const cuts: Readonly<Record<string, Survival>> = {
  nothing: () => false,
  everything: () => true,
  'every second thing': (nth) => nth % 2 === 0,
  'what came last': (nth, count) => nth >= count - 2,
};

/** In the order in which they come. */
const [old, theirs, own] = [
  snapshotOf('old', 1, 3000),
  snapshotOf('theirs', 2, 10_000),
  snapshotOf('own', 2, 10),
];

/** What the store has last said of each. `unsure`: it was asked, and has not answered. */
type Known = Map<StoredSnapshot, 'there' | 'gone' | 'unsure'>;

function open(files: FragileFiles): Promise<FileSnapshotStore> {
  return FileSnapshotStore.open(FOLDER, files, 2000);
}

/** A folder with a part of what is received later. */
async function begun(): Promise<FragileFiles> {
  const files = new FragileFiles();
  const store = await open(files);
  await (await store.receive(theirs)).write(contentOf(theirs).subarray(0, 4000));
  await store.close();
  return files;
}

async function live(store: SnapshotStore, known: Known, isEnded: () => boolean): Promise<void> {
  const add = async (snapshot: StoredSnapshot, work: () => Promise<unknown>) => {
    known.set(snapshot, 'unsure');
    await work().then(
      () => known.set(snapshot, 'there'),
      (cause) => {
        expect(['ERR_STORE_FAILED', 'ERR_DISK_FULL']).toContain(cause.code);
        if (!isEnded()) known.set(snapshot, 'gone');
      },
    );
  };
  await add(old, () => save(store, old));
  await add(theirs, () => receive(store, theirs));
  if (known.get(old) === 'there') {
    known.set(old, 'unsure');
    const pruned = store.prune([theirs.id]).then(() => known.set(old, 'gone'));
    await pruned.catch((cause) => expect(cause).toBeInstanceOf(CoxswainError));
  }
  await add(own, () => save(store, own));
}

async function receive(store: SnapshotStore, snapshot: StoredSnapshot): Promise<number> {
  const content = contentOf(snapshot);
  const sink = await store.receive(snapshot);
  const { received } = sink;
  expectBytes(await collect(sink.read()), content.subarray(0, received));
  for (let at = received; at < content.length; at += 1500) {
    await sink.write(content.subarray(at, at + 1500));
  }
  await sink.commit();
  return received;
}

async function expectKnown(store: SnapshotStore, known: Known): Promise<void> {
  let latest: StoredSnapshot | undefined;
  for (const [snapshot, state] of known) {
    const found = await collect(store.read(snapshot.id)).catch((cause) => {
      expect(cause).toMatchObject({ code: 'ERR_COMPACTED' });
    });
    if (found !== undefined) {
      expectBytes(found, contentOf(snapshot));
      latest = snapshot;
    }
    const isThere = found !== undefined;
    if (state !== 'unsure')
      expect({ snapshot, isThere }).toEqual({ snapshot, isThere: state === 'there' });
  }
  expect(await store.latest()).toEqual(latest);
}

function expectBytes(found: Uint8Array, expected: Uint8Array): void {
  expect(Buffer.compare(found, expected)).toBe(0);
}

describe('FileSnapshotStore', () => {
  test.each(Object.entries(cuts))('keeps its word when %s outlives a power cut', async (_, cut) => {
    let mostResumed = 0;
    for (let end = 1, isWhole = false; !isWhole; end++) {
      const files = new FragileFiles();
      const known: Known = new Map();
      let calls = 0;
      files.hook = (_call, path) => {
        if (++calls >= end) throw systemError('EIO', path);
      };
      const store = await open(files).catch(() => undefined);
      if (store !== undefined) {
        await live(store, known, () => calls >= end);
        await store.close();
      }
      isWhole = calls < end;
      files.hook = () => undefined;
      files.cutPower(cut);
      const again = await open(files);
      expect(files.paths.filter((path) => path.endsWith('.saving'))).toEqual([]);
      await expectKnown(again, known);
      mostResumed = Math.max(mostResumed, await receive(again, theirs));
      await expectKnown(again, new Map([[theirs, 'there']]));
      expect(files.paths.filter((path) => !path.endsWith('.snapshot'))).toEqual([]);
      await again.close();
    }
    expect(mostResumed).toBeGreaterThan(0);
  });

  test.each(Object.entries(cuts))('leaves nothing of what failed when %s does', async (_, cut) => {
    for (let failing = 1, isWhole = false; !isWhole; failing++) {
      const files = await begun();
      const known: Known = new Map();
      let calls = 0;
      let failed = 'nothing';
      files.hook = (call, path) => {
        if (++calls !== failing) return;
        failed = call;
        throw systemError('ENOSPC', path);
      };
      const store = await open(files).catch(() => open(files));
      await live(store, known, () => false);
      isWhole = calls < failing;
      files.hook = () => undefined;
      await expectKnown(store, known);
      const leftovers = files.paths.filter((path) => path.endsWith('.saving'));
      if (failed !== 'remove') expect({ failed, leftovers }).toEqual({ failed, leftovers: [] });
      if (known.get(theirs) === 'gone') {
        known.delete(theirs);
        await receive(store, theirs);
        known.set(theirs, 'there');
      }
      await store.close();
      expect(files.openFiles).toBe(0);
      files.cutPower(cut);
      const again = await open(files);
      await expectKnown(again, known);
      await again.close();
    }
  });
});
