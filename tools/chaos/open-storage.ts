// Half of the members have their log in LevelDB, so that a run tries both storages, and both in one
// cluster.
import { basename } from 'node:path';
import { FileStorage } from '../../src/file/index.ts';
import type { Storage } from '../../src/index.ts';
import { LevelStorage } from '../../src/level/index.ts';

/** The folder is named after its member: a, b, c … */
export function openStorage(folder: string): Promise<Storage> {
  const isSecond = (basename(folder).codePointAt(0) ?? 0) % 2 === 0;
  return isSecond ? LevelStorage.open(folder) : FileStorage.open(folder);
}
