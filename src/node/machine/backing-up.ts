// Backs up a running member: its latest snapshot, which has all of its state, in a folder or a
// stream. A new cluster can begin with it, but no member can run on it.
import { finished, Readable, type Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { LogPosition, SnapshotInfo, Storage, StoredSnapshot } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  type BackupHead,
  backupOf,
  chainOf,
  decodeContent,
  encodeBackupHead,
  encodeIdentity,
  type StoreIdentity,
} from '../../formats/index.ts';
import { invalidOption, whenAborted } from '../../host/index.ts';
import { withMethods } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';

export interface BackupParts {
  readonly storage: Storage;
  readonly identity: StoreIdentity;
  readonly term: number;
  /** A whole snapshot that stays in the store. Without it, the latest one is copied. */
  readonly held?: SnapshotInfo | undefined;
}

/**
 * Where a backup can go: a new directory, or any stream.
 *
 * @category Requests and results
 */
export type BackupTarget = string | Writable;

/** Where `takeSnapshot` leaves a whole snapshot that a shallow one would soon replace. */
export interface SnapshotHold {
  snapshot?: SnapshotInfo;
  release?: () => void;
}

/** Only a newer snapshot removes one, so few attempts are needed even while many are taken. */
const ATTEMPTS = 5;

/**
 * Returns a signal that aborts, with the error, as soon as the stream can no longer take a backup.
 * The listener stays on the stream for good, because an `error` event without one ends the process.
 * Throws ERR_INVALID_OPTION if `target` is neither a path nor a writable stream.
 */
export function watchTarget(target: BackupTarget): AbortSignal {
  const failure = new AbortController();
  if (typeof target === 'string' && target !== '') return failure.signal;
  if (!withMethods('write', 'end', 'on').accepts(target)) {
    throw invalidOption('backup: to', target, 'the path of a new directory, or a writable stream');
  }
  const stream = target as Writable;
  stream.on('error', (error) => failure.abort(error));
  if (stream.errored) failure.abort(stream.errored);
  if (stream.writableEnded) {
    const message = 'backup: the stream has ended already; pass a new one for each backup';
    failure.abort(invalidArgument(message));
  }
  // This also tells of a stream that is closed without an error, as when a client hangs up.
  finished(stream, { readable: false }, (error) => error && failure.abort(error));
  return failure.signal;
}

/**
 * Takes a snapshot, and copies it. Both end when the target has failed, which rejects with the
 * target's error, or when the caller's signal aborts, which rejects with ERR_ABORTED. `checkOpen`
 * throws if the node has ended.
 */
export async function runBackup(
  failure: AbortSignal,
  signal: AbortSignal | undefined,
  takeSnapshot: (signal: AbortSignal) => Promise<unknown>,
  copy: (signal: AbortSignal) => Promise<LogPosition>,
  checkOpen: () => void,
): Promise<LogPosition> {
  failure.throwIfAborted();
  const stop = new AbortController();
  const aborted = () => {
    const details = { cause: signal?.reason, outcome: 'not-applied', retryable: true } as const;
    stop.abort(new CoxswainError('ERR_ABORTED', 'backup: the signal was aborted', details));
  };
  const cancels = [
    whenAborted(signal, aborted),
    whenAborted(failure, () => stop.abort(failure.reason)),
  ];
  try {
    await takeSnapshot(stop.signal);
    return await copy(stop.signal);
  } catch (error) {
    const cause: unknown = stop.signal.aborted ? stop.signal.reason : error;
    // A node that ends closes its store, so the snapshot cannot be read any more.
    if (cause instanceof CoxswainError && cause.code === 'ERR_STORE_FAILED') checkOpen();
    throw cause;
  } finally {
    for (const cancel of cancels) cancel();
  }
}

/** Returns the last entry that the backup includes. */
export async function backUp(
  parts: BackupParts,
  target: BackupTarget,
  signal: AbortSignal | undefined,
): Promise<LogPosition> {
  const { held, identity, storage, term } = parts;
  for (let attempt = 1; ; attempt++) {
    const snapshot = held ?? (await latestWhole(storage));
    try {
      const head = backupOf(identity, term, snapshot);
      if (typeof target === 'string') await toFolder(storage, target, head, signal);
      else await toStream(storage, target, head, signal);
      return { index: snapshot.index, term: snapshot.term };
    } catch (error) {
      const isGone = error instanceof CoxswainError && error.code === 'ERR_COMPACTED';
      // What was written to a stream cannot be taken back.
      if (!isGone || typeof target !== 'string' || attempt === ATTEMPTS) throw error;
    }
  }
}

async function latestWhole({ snapshots }: Storage): Promise<StoredSnapshot> {
  const latest = await snapshots.latest();
  if (latest === undefined) throw new Error('a snapshot was taken before');
  // Incremental snapshots may have followed the whole one that was taken for this backup.
  return chainOf(latest)[0];
}

async function toStream(
  { snapshots }: Storage,
  target: Writable,
  head: BackupHead,
  signal: AbortSignal | undefined,
): Promise<void> {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield await encodeBackupHead(head);
    yield* snapshots.read(head.snapshot.id);
  }
  await pipeline(Readable.from(chunks(), { objectMode: false }), target, signal ? { signal } : {});
}

async function toFolder(
  storage: Storage,
  folder: string,
  { hardState, identity, snapshot }: BackupHead,
  signal: AbortSignal = new AbortController().signal,
): Promise<void> {
  if (storage.openNew === undefined) {
    throw invalidOption('backup: to', folder, 'a stream: this storage has no directories');
  }
  const copy = await storage.openNew(folder);
  try {
    const { last } = await copy.log.load();
    if (last.index > 0 || (await copy.snapshots.latest()) !== undefined) {
      throw invalidOption('backup: to', folder, 'a directory that is empty, or does not exist');
    }
    const { id, index, term } = snapshot;
    const saved = await copy.snapshots.save(snapshot, storage.snapshots.read(id), signal);
    await copy.log.write({ reset: { index, term } });
    // The identity comes last. Without it, nothing opens an incomplete copy.
    await copy.log.write({ meta: encodeIdentity(identity), hardState });
    await check(copy, saved);
  } finally {
    await copy.close();
  }
}

/** Reads the copy. Rejects with ERR_STORE_CORRUPT if it is damaged. */
async function check({ snapshots }: Storage, { id }: StoredSnapshot): Promise<void> {
  const { machine } = await decodeContent(id, snapshots.read(id));
  while (!(await machine.next()).done);
}
