// Streams one backup from a node into a store.
//
// `node.backup` resolves when its stream has taken the last byte, even if the store then refuses
// it, so both have to succeed. A store cannot be read back, so the checksums are verified on the
// way, and the stream ends only if they are right: a damaged snapshot never becomes a backup.
import { once } from 'node:events';
import { PassThrough, type Readable, type Writable } from 'node:stream';
import { CoxswainError } from '../errors.ts';
import { backupHeadBytes, decodeBackupHead, decodeContent } from '../formats/index.ts';
import { whenAborted } from '../host/index.ts';

export interface BackupUpload {
  readonly write: (to: Writable, signal: AbortSignal) => PromiseLike<unknown>;
  readonly put: (content: Readable, signal: AbortSignal) => PromiseLike<unknown>;
  /** The stream for `put` ends only after this has resolved. */
  readonly beforeEnd: () => Promise<void>;
}

/** Rejects with the first error of either side, and then stops the other one. */
export async function uploadBackup(
  { beforeEnd, put, write }: BackupUpload,
  signal: AbortSignal,
): Promise<void> {
  const written = new PassThrough();
  const checked = new PassThrough();
  const stop = new AbortController();
  const fail = (error: unknown) => {
    stop.abort(error);
    written.destroy(stop.signal.reason);
    checked.destroy(stop.signal.reason);
  };
  // An `error` event without a listener would end the process, and `put` may not add one.
  for (const stream of [written, checked]) stream.on('error', () => undefined);
  const store = async () => {
    await put(checked, stop.signal);
    if (checked.readableEnded) return;
    throw new CoxswainError('ERR_STORE_FAILED', 'put resolved before it had read the whole backup');
  };
  const leave = whenAborted(signal, () => fail(signal.reason));
  try {
    const copying = copyVerified(written, checked, stop.signal)
      .then(beforeEnd)
      .then(() => checked.end());
    await Promise.all([store(), copying, (async () => write(written, stop.signal))()]);
  } catch (error) {
    fail(error);
    throw stop.signal.reason;
  } finally {
    leave();
  }
}

async function copyVerified(from: Readable, to: Writable, signal: AbortSignal): Promise<void> {
  const chunks: AsyncIterator<Uint8Array, undefined> = from[Symbol.asyncIterator]();
  const copyNext = async () => {
    const { value } = await chunks.next();
    if (value !== undefined && !to.write(value)) await once(to, 'drain', { signal });
    return value;
  };
  // The head is written at once, and streams never split a chunk.
  const first = (await copyNext()) ?? new Uint8Array(0);
  const headBytes = backupHeadBytes(first);
  if (headBytes === undefined) {
    throw new CoxswainError('ERR_STORE_CORRUPT', 'the head of the backup is damaged');
  }
  const { snapshot } = await decodeBackupHead(first.subarray(0, headBytes));
  async function* content(): AsyncGenerator<Uint8Array> {
    yield first.subarray(headBytes);
    for (let chunk = await copyNext(); chunk !== undefined; chunk = await copyNext()) yield chunk;
  }
  const { machine } = await decodeContent(snapshot.id, content());
  while (!(await machine.next()).done);
  while ((await copyNext()) !== undefined);
}
