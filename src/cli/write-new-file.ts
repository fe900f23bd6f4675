// Writes a file that appears whole or not at all, and that only its owner can read. Commands import
// this file on use, because `await using` loads tslib.
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { CommandUsageError } from './argument-parser/index.ts';

/**
 * `write` also gets the temporary path, at which it can check the result. The caller catches
 * SIGINT and SIGTERM with `interrupted`, so that they leave no temporary file behind.
 */
export async function writeNewFile(
  path: string,
  interrupted: AbortSignal,
  write: (handle: FileHandle, partial: string) => Promise<void>,
): Promise<void> {
  const checkAbsent = (): void => {
    if (existsSync(path)) throw new CommandUsageError(`${path} exists: remove it, or name another`);
  };
  checkAbsent();
  if (!existsSync(dirname(path))) {
    throw new CommandUsageError(`the directory ${dirname(path)} does not exist: create it first`);
  }
  const partial = `${path}.${randomUUID().slice(0, 8)}.partial`;
  await using handle = await open(partial, 'wx', 0o600);
  try {
    await write(handle, partial);
    await handle.sync();
    await handle.close();
    interrupted.throwIfAborted();
    checkAbsent();
    await rename(partial, path);
  } catch (error) {
    throw interrupted.aborted ? new Error(`it was interrupted, so ${path} was not written`) : error;
  } finally {
    await rm(partial, { force: true });
  }
  // Windows cannot open a folder.
  if (process.platform === 'win32') return;
  await using folder = await open(dirname(path), 'r');
  await folder.sync();
}
