// Opens a file that `RaftNode.backup` has written as a stream, for the tools. It is read in place.
import { createReadStream } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import type { LogStore, SnapshotStore, Storage, StoredLog } from '../contracts/index.ts';
import { diskError } from '../disk/index.ts';
import {
  type BackupHead,
  backupHeadBytes,
  decodeBackupHead,
  encodeIdentity,
} from '../formats/index.ts';
import { invalidArgument } from '../lib/error-helpers.ts';
import type { OpenStorage } from './stored-member.ts';

/** The magic number and the length of the head are at the beginning. */
const START_BYTES = 64;

/** Undefined if the path is a folder, or does not exist. Rejects if it is another file. */
export async function backupFile(path: string): Promise<OpenStorage | undefined> {
  const found = await stat(path).catch(() => undefined);
  if (found === undefined || found.isDirectory()) return undefined;
  // A backup is read more than once, and opening a pipe would wait for its writer.
  if (!found.isFile())
    throw invalidArgument(`${path} is no regular file: save the backup in one first`);
  const file = await open(path, 'r').catch((cause: unknown) => {
    throw diskError(`open ${path}`, cause);
  });
  try {
    const start = new Uint8Array(START_BYTES);
    const { bytesRead } = await file.read(start, 0, START_BYTES, 0);
    const bytes = backupHeadBytes(start.subarray(0, bytesRead));
    if (bytes === undefined)
      throw invalidArgument(`${path} is neither a member's data directory nor a backup`);
    const head = new Uint8Array(bytes);
    const { bytesRead: found } = await file.read(head, 0, bytes, 0);
    const decoded = await decodeBackupHead(head.subarray(0, found));
    const { size } = await file.stat();
    return async () =>
      backupStorage(path, decoded, size - bytes, (from) => readFrom(path, bytes + from));
  } catch (cause) {
    throw diskError(`read ${path}`, cause);
  } finally {
    await file.close();
  }
}

/** `bytes` and `read` concern what follows the head. */
export function backupStorage(
  path: string,
  head: BackupHead,
  bytes: number,
  read: (fromByte: number) => AsyncIterable<Uint8Array>,
): Storage {
  const { hardState, identity } = head;
  const { header, id, index, term } = head.snapshot;
  const stored: StoredLog = {
    meta: encodeIdentity(identity),
    hardState,
    base: { index, term },
    last: { index, term },
    runs: [],
    sizes: [],
    configIndexes: [],
    lastTimeMs: 0,
  };
  const refuse = async (): Promise<never> => {
    throw invalidArgument(`${path} is a backup, and can only be read`);
  };
  const close = async (): Promise<void> => undefined;
  const log: LogStore = {
    supports: { durable: true, repair: false },
    load: async () => stored,
    write: refuse,
    read: refuse,
    close,
  };
  const snapshots: SnapshotStore = {
    latest: async () => ({ id, index, term, header, bytes }),
    read: (_id, fromByte = 0) => read(fromByte),
    save: refuse,
    receive: refuse,
    prune: refuse,
    close,
  };
  return { log, snapshots, close };
}

/** The stream is created only when it is read, so that its error always has a listener. */
export async function* readFrom(path: string, start: number): AsyncGenerator<Uint8Array> {
  try {
    yield* createReadStream(path, { start });
  } catch (cause) {
    throw diskError(`read ${path}`, cause);
  }
}
