// Snapshots in files pass the suite that every snapshot store must pass, on the real file system.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { snapshotStoreSuite } from 'coxswain/testkit';
import { describe, test } from 'vitest';
import { FileSnapshotStore } from '../../src/disk/snapshots/file-snapshot-store.ts';
import { nodeSystem } from '../../src/level/node-system.ts';

async function makeStore() {
  const folder = await mkdtemp(join(tmpdir(), 'coxswain-'));
  const open = () => FileSnapshotStore.open(join(folder, 'snapshots'), nodeSystem.files);
  let store = await open();
  return {
    store,
    reopen: async () => {
      await store.close();
      store = await open();
      return store;
    },
    dispose: async () => {
      await store.close();
      await rm(folder, { recursive: true });
    },
  };
}

describe('FileSnapshotStore', () => {
  for (const { name, run } of snapshotStoreSuite(makeStore)) test(name, run);
});
