// What a data directory has in place of a log if the application opens the storage itself.
//
//   custom-storage/        the directory that `openStorage` is given
//   custom-storage.json    the member, and the stores that it has had. A storage may be in a
//                          database, so only this file can tell that an empty one is not a new one
import { join } from 'node:path';
import type { Storage } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { checkStorage } from '../host/index.ts';
import { messageOf } from '../lib/error-helpers.ts';
import { diskError } from './disk-error.ts';
import { makeFolder } from './folders.ts';
import { treeSystem } from './node-disk.ts';
import { jsonFileText, readJsonFile, replaceFile } from './small-files.ts';

export const CUSTOM_STORAGE = 'custom-storage';
export const STORAGE_RECORD = 'custom-storage.json';
const FORMAT = 1;

export interface StorageRecord {
  readonly id: string;
  /** The incarnations of the member's stores, the oldest first. */
  readonly stores: readonly string[];
}

export function hasCustomStorage(folder: string): boolean {
  const { tree } = treeSystem;
  const own = join(folder, CUSTOM_STORAGE);
  if (tree.exists(join(folder, STORAGE_RECORD))) return true;
  // A first start whose `openStorage` has failed leaves an empty directory.
  return tree.exists(own) && tree.entries(own).length > 0;
}

/** Calls the application's function. Whatever that throws becomes an error with a code. */
export async function openCustomStorage(
  folder: string,
  openStorage: (directory: string) => Promise<Storage>,
): Promise<Storage> {
  const own = join(folder, CUSTOM_STORAGE);
  await makeFolder(own).catch((cause: unknown) => {
    throw diskError(`create ${own}`, cause);
  });
  let storage: Storage | undefined;
  try {
    storage = await openStorage(own);
    checkStorage('openStorage()', storage);
    return storage;
  } catch (cause) {
    if (typeof storage?.close === 'function') await Promise.allSettled([storage.close()]);
    if (cause instanceof CoxswainError) throw cause;
    const message = `openStorage has failed: ${messageOf(cause)}`;
    throw new CoxswainError('ERR_STORE_FAILED', message, { cause });
  }
}

/** Resolves with undefined if the file is missing or damaged. Rejects with ERR_STORE_CORRUPT. */
export function readStorageRecord(
  folder: string,
  warn: (problem: string) => void,
): Promise<StorageRecord | undefined> {
  const isRecord = ({ id, stores }: Partial<StorageRecord>) =>
    typeof id === 'string' && Array.isArray(stores);
  return readJsonFile(join(folder, STORAGE_RECORD), FORMAT, isRecord, warn);
}

export function writeStorageRecord(folder: string, { id, stores }: StorageRecord): Promise<void> {
  const path = join(folder, STORAGE_RECORD);
  return replaceFile(path, jsonFileText({ format: FORMAT, id, stores })).catch((cause: unknown) => {
    throw diskError(`write ${path}`, cause);
  });
}
