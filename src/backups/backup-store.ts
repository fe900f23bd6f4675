// Where scheduled backups go.
import type { Readable } from 'node:stream';

/**
 * Stores backups by name, in a folder or an object store. It may hold other objects as well. Each
 * method should stop its work when `signal` is aborted.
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
}
