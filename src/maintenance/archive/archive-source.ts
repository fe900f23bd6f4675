// Where the tools read the files of an archive: a directory, or an object store.
import { readdir, readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { backupFolder } from '../../backups/index.ts';
import { diskError } from '../../disk/index.ts';
import { CoxswainError } from '../../errors.ts';
import { readFrom } from '../backup-file.ts';

export interface FileStart {
  readonly start: Uint8Array;
  /** The length of the whole file. */
  readonly bytes: number;
}

export interface ArchiveSource {
  /** The path or the URL, for messages. */
  readonly title: string;
  /** True if each file costs a request. */
  readonly isRemote: boolean;
  pathOf(name: string): string;
  list(): Promise<readonly string[]>;
  /** Undefined if the file no longer exists. */
  readStart(name: string, maxBytes: number): Promise<FileStart | undefined>;
  read(name: string): Promise<Uint8Array>;
  stream(name: string, fromByte: number): AsyncIterable<Uint8Array>;
  /** Says that the file will soon be read. */
  prefetch(name: string): void;
  /** Drops what was fetched. The source can still be used. */
  release(): Promise<void>;
}

export function folderSource(folder: string): ArchiveSource {
  const pathOf = (name: string) => join(folder, name);
  const failed = (name: string) => (cause: unknown) => {
    throw diskError(`read ${pathOf(name)}`, cause);
  };
  const { signal } = new AbortController();
  return {
    title: folder,
    isRemote: false,
    pathOf,
    list: () => readdir(folder).catch(failed('')),
    async readStart(name, maxBytes) {
      const found = await backupFolder(resolve(folder)).openObject?.(name, signal, maxBytes);
      return (
        found && { bytes: found.bytes, start: await buffer(found.content).catch(failed(name)) }
      );
    },
    read: (name) => readFile(pathOf(name)).catch(failed(name)),
    stream: (name, fromByte) => readFrom(pathOf(name), fromByte),
    prefetch: () => undefined,
    release: async () => undefined,
  };
}

/** Returns an error for which another member's copy of a file can stand in, and throws others. */
export function asUnreadable(error: unknown): CoxswainError {
  const codes = ['ERR_STORE_CORRUPT', 'ERR_STORE_FAILED'];
  if (error instanceof CoxswainError && codes.includes(error.code)) return error;
  throw error;
}
