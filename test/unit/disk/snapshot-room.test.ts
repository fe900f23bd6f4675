// After a snapshot that found no room, the log must not take what the next one needs.
import { CoxswainError, MemoryStorage } from 'coxswain';
import { expect, test } from 'vitest';
import { tellingRoom } from '../../../src/disk/snapshots/snapshot-room.ts';
import { save, snapshotOf } from '../../support/disk/snapshots.ts';

test('a snapshot without room says how much the next one needs, until one is written', async () => {
  const told: number[] = [];
  const storage = new MemoryStorage();
  const { snapshots } = tellingRoom(storage, (bytes) => void told.push(bytes));
  await save(snapshots, snapshotOf('one', 1, 500));
  const { save: written } = storage.snapshots;
  const failWith = (code: 'ERR_DISK_FULL' | 'ERR_STORE_FAILED') => {
    storage.snapshots.save = () => Promise.reject(new CoxswainError(code, 'no'));
    return expect(save(snapshots, snapshotOf('two', 2, 600))).rejects.toMatchObject({ code });
  };
  await failWith('ERR_DISK_FULL');
  await failWith('ERR_STORE_FAILED');
  storage.snapshots.save = written;
  await save(snapshots, snapshotOf('two', 2, 600));
  expect(told).toEqual([0, 500, 0]);
});
