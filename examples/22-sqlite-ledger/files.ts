// The few calls of the file system that the ledger needs.
import { open, rm } from 'node:fs/promises';
import { dirname } from 'node:path';

/** Never pass an open database, only its WAL: closing a descriptor drops the locks of SQLite. */
export async function syncFile(path: string, flags = 'r+'): Promise<void> {
  const file = await open(path, flags);
  await file.sync().finally(() => file.close());
}

/** Makes the names of files durable. Windows cannot open a folder. */
export async function syncFolderOf(path: string): Promise<void> {
  if (process.platform !== 'win32') await syncFile(dirname(path), 'r');
}

/** Removes a database that is closed. */
export async function remove(path: string): Promise<void> {
  for (const ending of ['', '-wal', '-shm']) await rm(path + ending, { force: true });
}
