// Where a member stores its snapshots. A snapshot is the state after some entry, so the log before
// it can be removed. `snapshotStoreSuite` of the testkit checks an implementation.

/**
 * What is known about a snapshot before it has been written.
 *
 * @category Storage
 */
export interface SnapshotInfo {
  /**
   * A name that no other snapshot of any member has: 1 to 120 characters from a-z, 0-9 and `-`, so
   * it can be the name of a file.
   */
  readonly id: string;
  /** The last entry whose effects the snapshot includes. */
  readonly index: number;
  /** The term of that entry. */
  readonly term: number;
  /** The node's own description of the snapshot, at most 128 KiB. A store never interprets it. */
  readonly header: Uint8Array;
}

/**
 * A complete snapshot.
 *
 * @category Storage
 */
export interface StoredSnapshot extends SnapshotInfo {
  /** Its length in bytes. */
  readonly bytes: number;
}

/**
 * Stores a member's snapshots. `snapshotStoreSuite` from `coxswain/testkit` checks your own.
 * Where a method must reject with a code, the error is a `CoxswainError`. The bytes that a store is
 * given may be empty, and may be views of longer buffers.
 *
 * @category Pluggable interfaces
 */
export interface SnapshotStore {
  /**
   * Writes a new snapshot. One is saved at a time.
   *
   * - When it resolves, the whole snapshot must be on disk. Until then, and when it rejects, the
   *   snapshot must not exist, not even after a crash.
   * - It must read `chunks` no faster than it writes them. It may keep the chunks: they do not
   *   change.
   * - When `signal` is aborted, it must stop reading `chunks` and reject with the signal's reason,
   *   even while it waits for a chunk. It must call `return` of their iterator then.
   * - It rejects with whatever `chunks` throws, and otherwise with ERR_STORE_FAILED or
   *   ERR_DISK_FULL. After ERR_DISK_FULL the node tries again later.
   * - With `reserveBytes`, it should reject with ERR_DISK_FULL before less space than that is free.
   */
  save(
    info: SnapshotInfo,
    chunks: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
    reserveBytes?: number,
  ): Promise<StoredSnapshot>;

  /**
   * Returns the snapshot with the highest index, and of equal ones the newest; undefined when there
   * is none. It must reject with ERR_STORE_CORRUPT or ERR_STORE_FORMAT if a complete snapshot can
   * no longer be read, and never skip it.
   */
  latest(): Promise<StoredSnapshot | undefined>;

  /**
   * Reads the bytes of a snapshot from `fromByte` on, in pieces of any size. It may be called
   * several times at once, and a reader may stop early.
   *
   * It must throw ERR_COMPACTED when there is no such snapshot, or no longer. It must give the same
   * bytes each time, and must not change a piece after it was given out. A reader that changes a
   * piece must not change the snapshot.
   */
  read(id: string, fromByte?: number): AsyncIterable<Uint8Array>;

  /**
   * Starts to receive a snapshot of another member, or continues: a store may have kept what had
   * arrived before, even from before a restart. One snapshot is received at a time.
   *
   * It must delete every other snapshot that was begun and not committed. Until it is committed,
   * the snapshot must not exist for `latest`, `read` and `prune`.
   */
  receive(snapshot: StoredSnapshot): Promise<SnapshotSink>;

  /**
   * Deletes every snapshot whose id is not in `keep`. One that is being read may be deleted later.
   * No snapshot is saved or committed before this has resolved. `keep` may have unknown ids.
   */
  prune(keep: readonly string[]): Promise<void>;

  /**
   * Closes the store. It must wait for what is being written, and do nothing when called twice.
   * Afterwards, all other methods must reject with ERR_STORE_FAILED.
   */
  close(): Promise<void>;

  /** True for `MemorySnapshotStore`, which must not be paired with a durable log. @internal */
  readonly isInMemory?: boolean;
}

/**
 * A snapshot that is being received. Each call comes after the previous one has resolved.
 * `write` and `commit` must reject with ERR_STORE_FAILED after `discard`, after the store has begun
 * to receive another snapshot, and after the store was closed.
 *
 * @category Storage
 */
export interface SnapshotSink {
  /** The number of bytes that have arrived, from the beginning. */
  readonly received: number;
  /** Adds the next bytes. The store may keep them. They need not be durable before `commit`. */
  write(bytes: Uint8Array): Promise<void>;
  /** Reads what has arrived so far, from the beginning. */
  read(): AsyncIterable<Uint8Array>;
  /**
   * Completes the snapshot. When it resolves, the whole snapshot must be on disk, as with `save`.
   * It must reject with ERR_STORE_FAILED when `received` is not the length of the snapshot.
   */
  commit(): Promise<void>;
  /** Deletes what has arrived. It must do nothing after `commit`, and when called twice. */
  discard(): Promise<void>;
}
