// Where scheduled backups go.
import type { Readable } from 'node:stream';

/**
 * Stores backups by name, in a directory or an object store. It may hold other objects as well.
 * Each method should stop its work when `signal` is aborted.
 */
export interface BackupStore {
  /**
   * Reads `content` to its end, and stores it. It must resolve only when the whole backup is
   * durable, and reject if it was refused. The name must not appear in `list` before that, nor
   * when `content` fails.
   */
  put(name: string, content: Readable, signal: AbortSignal): PromiseLike<unknown>;
  /** Returns all names as `put` was given them, in any order. */
  list(signal: AbortSignal): PromiseLike<readonly string[]>;
  /** Removes one backup. It should resolve if the backup does not exist. */
  remove(name: string, signal: AbortSignal): PromiseLike<unknown>;
  /** Returns the whole names that begin with `prefix`. A schedule prefers it to `list`. */
  listPrefix?(prefix: string, signal: AbortSignal): PromiseLike<readonly string[]>;
  /**
   * Begins to read a backup or a log file, or resolves with undefined if it does not exist. With
   * `maxBytes`, the content may end after that many bytes. A restore from the store needs this
   * method, and a starting member uses it to check that the log archive matches its own log.
   */
  openObject?(
    name: string,
    signal: AbortSignal,
    maxBytes?: number,
  ): PromiseLike<BackupObject | undefined>;
}

/** A backup or a log file that is being read from a {@link BackupStore}. */
export interface BackupObject {
  /** The length of the whole object, even if only its beginning was asked for. */
  readonly bytes: number;
  readonly content: AsyncIterable<Uint8Array>;
}
