// Opens a member's folder without writing to it.
import { copyFile, mkdir, mkdtemp, readdir, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve, sep } from 'node:path';
import type { LogStore, Storage } from '../contracts/index.ts';
import {
  checkRestoreFinished,
  diskError,
  diskSystem,
  FileSnapshotStore,
  type FolderLock,
} from '../disk/index.ts';
import { CoxswainError } from '../errors.ts';
import { FileStorage } from '../file/index.ts';
import { salvageLog } from '../file/internal.ts';
import { LevelStorage } from '../level/index.ts';
import { kindOf } from './folder-kind.ts';
import { readingFiles, unlessMissing } from './reading-files.ts';
import type { SalvageableStorage } from './remains.ts';

/**
 * Tables are never changed, only removed, so a link is enough. Links to a lock are the same lock.
 */
const LINKED = /\.ldb$|^LOCK$/;
/** LevelDB's messages. */
const MESSAGES = /^LOG(\.old)?$/;

/**
 * `lock` is that of the folder. It is released when the storage is closed, or cannot be opened.
 * Without it, the folder may be in use.
 */
export async function openReadOnly(path: string, lock?: FolderLock): Promise<Storage> {
  try {
    checkRestoreFinished(path, await diskSystem.files.list(path));
    const kind = await kindOf(path, diskSystem.files);
    return await (kind === 'file' ? openSegments(path, lock) : openLevel(path, lock));
  } catch (error) {
    await lock?.close();
    throw diskError(`open ${path}`, error);
  }
}

async function openSegments(
  path: string,
  lock: FolderLock | undefined,
): Promise<SalvageableStorage> {
  const files = readingFiles(diskSystem.files);
  const storage = await FileStorage.open(path, { system: { clock: diskSystem.clock, files } });
  const { log, snapshots } = storage;
  const close = () => storage.close().finally(() => lock?.close());
  const salvage = () => salvageLog(path, files);
  return { log, snapshots, openNew: (folder) => FileStorage.open(folder), salvage, close };
}

/**
 * LevelDB writes whenever it opens, so it gets a temporary folder, with links to large files and
 * copies of those that it may change.
 */
async function openLevel(path: string, lock: FolderLock | undefined): Promise<Storage> {
  const files = readingFiles(diskSystem.files);
  const snapshots = await FileSnapshotStore.open(join(path, 'snapshots'), files);
  const copy = await mkdtemp(join(tmpdir(), 'coxswain-'));
  const remove = () => rm(copy, { recursive: true, force: true });
  try {
    await unlessMissing(copyFile(join(path, 'vote'), join(copy, 'vote')), undefined);
    await linkAll(resolve(path, 'log'), join(copy, 'log'), lock !== undefined);
    const storage = await LevelStorage.open(copy);
    const close = async () => {
      await snapshots.close();
      await storage.close().finally(remove);
      await lock?.close();
    };
    const log = renaming(storage.log, copy, path);
    return { log, snapshots, openNew: (folder) => LevelStorage.open(folder), close };
  } catch (error) {
    await remove();
    throw renamed(error, copy, path);
  }
}

async function linkAll(from: string, to: string, isLocked: boolean): Promise<void> {
  await mkdir(to);
  for (const name of await unlessMissing(readdir(from), [])) {
    if (MESSAGES.test(name)) continue;
    const path = join(from, name);
    const copy = join(to, name);
    // LevelDB takes this lock, too, because earlier releases hold no other one. On a disk that can
    // only be read, nobody can take it.
    if (name === 'LOCK' && !isLocked) continue;
    // A file that is gone was removed by a running member, which LevelDB notices by the lock.
    const copied = () => unlessMissing(copyFile(path, copy), undefined);
    // Windows lets few users make links.
    await (LINKED.test(name) ? symlink(path, copy).catch(copied) : copied());
  }
}

/** Errors name the files of the member instead of their copies. */
function renaming(log: LogStore, copy: string, path: string): LogStore {
  const fail = (error: unknown): never => {
    throw renamed(error, copy, path);
  };
  return {
    supports: log.supports,
    load: () => log.load().catch(fail),
    write: (batch) => log.write(batch).catch(fail),
    read: (from, until, maxBytes) => log.read(from, until, maxBytes).catch(fail),
    close: () => log.close(),
  };
}

function renamed(error: unknown, copy: string, path: string): unknown {
  if (!(error instanceof CoxswainError)) return error;
  const { cause, code, retryable } = error;
  const message = error.message.replaceAll(copy + sep, join(path, sep)).replaceAll(copy, path);
  return new CoxswainError(code, message, { cause, retryable });
}
