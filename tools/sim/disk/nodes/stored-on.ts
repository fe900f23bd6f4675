// The storages that are tried, by name.
import type { Storage } from '../../../../src/contracts/index.ts';
import { FileStorage } from '../../../../src/file/index.ts';
import { LevelStorage } from '../../../../src/level/index.ts';
import type { SimulatedDisk } from '../../../../src/testkit/disk/index.ts';

export type StorageName = 'file' | 'level';

/** Every second seed has the other one. */
export function storageOf(seed: number): StorageName {
  return seed % 2 === 0 ? 'file' : 'level';
}

export function openStorage(name: StorageName, { system }: SimulatedDisk): Promise<Storage> {
  const { open } = name === 'file' ? FileStorage : LevelStorage;
  return open('/data', { system });
}
