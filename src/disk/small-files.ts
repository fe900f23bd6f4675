// Files in a member's folder that are written and read as a whole.
import { open, readFile, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import { CoxswainError } from '../errors.ts';
import { syncFolder } from './folders.ts';

/** After a crash the file has either its old or its new content. */
export async function replaceFile(
  path: string,
  content: string | Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): Promise<void> {
  const partial = `${path}.partial`;
  const file = await open(partial, 'w', 0o600);
  try {
    for await (const chunk of typeof content === 'string' ? [content] : content) {
      await file.writeFile(chunk);
    }
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(partial, path);
  await syncFolder(dirname(path));
}

/** Resolves with undefined if the file does not exist. Rejects with ERR_STORE_CORRUPT. */
export async function readJsonFile<T>(
  path: string,
  format: number,
  isValid: (value: Partial<T>) => boolean,
): Promise<T | undefined> {
  try {
    const value = JSON.parse(await readFile(path, 'utf8'));
    if (value.format === format && isValid(value)) return value;
    throw new Error(`it is not of format ${format}`);
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined;
    const advice = 'Delete the file if it is damaged: it holds no data';
    throw new CoxswainError('ERR_STORE_CORRUPT', `${path} cannot be read: ${message}. ${advice}`, {
      cause,
    });
  }
}
