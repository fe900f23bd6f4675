// Files in a member's folder that are written and read as a whole.
import { createHash } from 'node:crypto';
import { dirname } from 'node:path';
import { CoxswainError } from '../errors.ts';
import { diskError, isLost } from './disk-error.ts';
import type { FileTree } from './file-tree.ts';
import { treeSystem } from './node-disk.ts';
import type { Files } from './system.ts';

/** After a crash the file has either its old or its new content. */
export async function replaceFile(
  path: string,
  content: string | Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  files: Files = treeSystem.files,
): Promise<void> {
  const partial = `${path}.partial`;
  const file = await files.open(partial, 'create');
  try {
    let at = 0;
    for await (const chunk of typeof content === 'string' ? [Buffer.from(content)] : content) {
      await file.write(at, chunk);
      at += chunk.length;
    }
    await file.sync();
  } finally {
    await file.close();
  }
  await files.rename(partial, path);
  await files.syncFolder(dirname(path));
}

/** The text of a file for `readJsonFile`. Earlier releases ignore its checksum. */
export function jsonFileText(value: { readonly format: number; [name: string]: unknown }): string {
  return `${JSON.stringify({ ...value, checksum: checksumOf(value) })}\n`;
}

/**
 * Resolves with undefined if the file does not exist. Such a file holds no data, so a damaged one
 * counts as missing too, after `warn` was called. Rejects with ERR_STORE_CORRUPT if the file has
 * another format, and with ERR_STORE_FAILED if this process may not read it.
 */
export async function readJsonFile<T>(
  path: string,
  format: number,
  isValid: (value: Partial<T>) => boolean,
  warn: (problem: string) => void,
  tree: FileTree = treeSystem.tree,
): Promise<T | undefined> {
  try {
    const { checksum, ...value } = JSON.parse(await tree.readText(path));
    // Files of earlier releases have no checksum.
    if (checksum !== undefined && checksum !== checksumOf(value)) {
      throw new SyntaxError('its checksum is wrong');
    }
    if (value.format === format && isValid(value)) return value;
    throw new Error(`it is not of format ${format}`);
  } catch (cause) {
    const { code, message, name } = cause as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined;
    if (name === 'SyntaxError' || isLost(cause)) {
      warn(
        `${path} is damaged, and is ignored: ${message}. The file holds no data. Check the disk`,
      );
      return undefined;
    }
    if (code !== undefined) throw diskError(`read ${path}`, cause);
    const advice = 'Delete the file if it is damaged: it holds no data';
    throw new CoxswainError('ERR_STORE_CORRUPT', `${path} cannot be read: ${message}. ${advice}`, {
      cause,
    });
  }
}

function checksumOf(value: object): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 16);
}
