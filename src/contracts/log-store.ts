// Where a member stores its log, term and vote. If a store loses what it has confirmed, the whole
// cluster can lose committed commands. `logStoreSuite` of the testkit checks an implementation.
import type { HardState, LogPosition, TermRun } from '../raft/index.ts';
import type { SnapshotStore } from './snapshot-store.ts';

export type { HardState, LogPosition, TermRun } from '../raft/index.ts';

/**
 * What an entry is for. A store stores the kind and never interprets it.
 *
 * - `command`: a command of the host.
 * - `noop`: the first entry of each leader.
 * - `members`: a configuration.
 * - `tick`: tells the state machine that a deadline has passed.
 *
 * The other kinds belong to sessions, comparisons of state machines, and upgrades.
 *
 * @category Storage
 */
export type EntryKind =
  | 'command'
  | 'noop'
  | 'members'
  | 'session-open'
  | 'session-close'
  | 'session-command'
  | 'fence'
  | 'verify'
  | 'tick'
  | 'version';

/**
 * One log entry. Its `body` is encoded once, for the disk and the network, and never changes.
 *
 * @category Storage
 */
export interface LogEntry {
  readonly index: number;
  readonly term: number;
  /** Log time in ms when the leader appended the entry. It needs 64 bits, and never goes back. */
  readonly timeMs: number;
  readonly kind: EntryKind;
  /** Any bytes, or none. It is usually a view of a longer buffer, so never store `body.buffer`. */
  readonly body: Uint8Array;
}

/**
 * Everything that a store holds, except the bodies of the entries.
 *
 * @category Storage
 */
export interface StoredLog {
  /** The node's own record (format, cluster, store number, starts). A store never interprets it. */
  readonly meta: Uint8Array | undefined;
  /** In a new store, `term` and `commit` are 0, and `votedFor` is undefined, as `meta` is. */
  readonly hardState: HardState;
  /** The position before the first entry; index 0 and term 0 in a new store. */
  readonly base: LogPosition;
  /** The position of the last entry; equal to `base` when there are no entries. */
  readonly last: LogPosition;
  /** The terms of the entries after `base`, as runs in ascending order. */
  readonly runs: readonly TermRun[];
  /** The lengths of the bodies of the entries after `base`, in order, in bytes. */
  readonly sizes: readonly number[];
  /** The indexes of the entries of the kind `members` after `base`, in ascending order. */
  readonly configIndexes: readonly number[];
  /** `timeMs` of the last entry; 0 when there are no entries. */
  readonly lastTimeMs: number;
  /**
   * Describes damage that has cost nothing, because a verified snapshot covers the entries that
   * were left out. The node logs it, takes a snapshot, and compacts the whole log.
   */
  readonly damage?: string;
}

/**
 * One atomic change of the store. The fields take effect in their order; one that is undefined
 * changes nothing.
 *
 * - `meta` and `hardState` replace the stored values.
 * - `reset` removes all entries. The next entry follows this position, which becomes the `base`,
 *   and may be lower than the present one.
 * - `truncateFrom` removes all entries from this index on, and none if the log ends before it.
 * - `entries` are added after the last entry. There is no gap between them.
 * - `compactTo` removes all entries up to and including this index, and makes it the new `base`,
 *   with its term. It may be the present base, which changes nothing.
 *
 * @category Storage
 */
export interface LogWrite {
  readonly meta?: Uint8Array;
  readonly hardState?: HardState;
  readonly reset?: LogPosition;
  readonly truncateFrom?: number;
  readonly entries?: readonly LogEntry[];
  /** An index in the log as it is after all other changes. The store may free the space later. */
  readonly compactTo?: number;
}

/**
 * Stores a member's log, term and vote. If a store loses what it has confirmed, the cluster can
 * lose committed commands.
 *
 * `FileStorage`, `LevelStorage` and `MemoryStorage` each have one. `logStoreSuite` from
 * `coxswain/testkit` checks your own. Where a method must reject with a code, the error is a
 * `CoxswainError`.
 *
 * @category Pluggable interfaces
 */
export interface LogStore {
  /**
   * Returns what the store holds. It is called once, before anything else.
   *
   * It must return the state after the last write that has resolved, or after a later one, and must
   * change nothing. If anything is missing or damaged, it must reject with ERR_STORE_CORRUPT or
   * ERR_STORE_FORMAT. It may leave out only entries that a verified snapshot covers: see `damage`.
   * Numbers must have the type `number`, and a missing value is undefined, not null.
   */
  load(): Promise<StoredLog>;

  /**
   * Makes the whole batch durable. The node has one write in progress at a time. If another caller
   * does not wait, its writes must take effect in the order of the calls.
   *
   * - When it resolves, everything in the batch must be on disk: it has to survive a power cut.
   * - It must be atomic: after a crash either all of it is there or nothing. Only a new term and
   *   vote may be there without the rest.
   * - It must remove the entries that `truncateFrom` names in this same write.
   * - It rejects with ERR_STORE_FAILED or ERR_DISK_FULL. From then on every call must reject. A
   *   store must never try a failed sync again and confirm it: the system may have dropped the
   *   data.
   * - It must reject with ERR_STORE_FAILED, and change nothing, if `entries` would leave a gap, if
   *   `compactTo` is beyond the last entry, or if the store is closed.
   * - It must not keep the `batch` object. It may keep the entries.
   * - It must read the fields of an entry by name. They may be getters, which spreading, cloning
   *   and serializing the entry leave out.
   */
  write(batch: LogWrite): Promise<void>;

  /**
   * Returns the entries [from, until) as they are after the last write that has resolved: as many
   * as fit into `maxBytes` of bodies, but at least one. It may be called while a write is in
   * progress.
   *
   * It must return them in order and without a gap. It must reject with ERR_STORE_CORRUPT when an
   * entry is damaged, and with ERR_COMPACTED when `from` is at or below the base. The node replaces
   * damaged entries with a snapshot, so the store should stay usable after either error.
   *
   * It must reject with ERR_STORE_FAILED if the range goes beyond the last entry. Each field of an
   * entry must have the value and the type that were written.
   */
  read(from: number, until: number, maxBytes: number): Promise<readonly LogEntry[]>;

  /**
   * Reports the condition of the disk. While `freeBytes` is below the node's `minFreeBytes`, the
   * node takes no commands if it leads.
   *
   * It must return at once with what is known, even when the store is closed, and must not throw.
   * It must check again when it is called again, even if nothing is written in between: the leader
   * goes on as soon as there is room. Its numbers are never negative or NaN.
   */
  health?(): LogStoreHealth;

  /**
   * Writes later entries to new files, for a purge. The result tells whether the earlier files have
   * been deleted, which happens once their entries are compacted.
   *
   * @internal
   */
  seal?(): Promise<() => boolean>;

  /**
   * Rejects with ERR_STORE_CORRUPT if a file of the log is missing. If the store could replace a
   * lost file by itself, resolves with a description of that loss.
   *
   * @internal
   */
  checkFiles?(): Promise<string | undefined>;

  /**
   * Reads all records that `load` would, and yields the length of each read in bytes. Throws
   * ERR_STORE_CORRUPT if a record is damaged. Without it, scrubbing reads the applied entries.
   *
   * @internal
   */
  checkRecords?(): AsyncIterable<number>;

  /**
   * Closes the store. It must wait for a write that is in progress, and do nothing when called
   * twice.
   */
  close(): Promise<void>;

  readonly supports: LogStoreSupports;
}

/**
 * The condition of a disk. What is not known is undefined.
 *
 * @category Storage
 */
export interface LogStoreHealth {
  /** Free space in bytes. */
  readonly freeBytes?: number;
  /** How long the last write took to become durable, in ms. */
  readonly lastSyncMs?: number;
}

/**
 * The capabilities of a `LogStore`.
 *
 * @category Storage
 */
export interface LogStoreSupports {
  /** The contents survive the end of the process. */
  readonly durable: boolean;
  /**
   * The store can name a damaged entry by index and term, and replace it with that of another
   * member. No store supports it at present: a member with such damage is replaced as a whole.
   */
  readonly repair: boolean;
  /**
   * True: when a write has resolved, no file has the entries that it removed, and the same holds
   * for what the snapshot store beside it deletes. A purge is refused otherwise. Most databases
   * keep deleted rows for a while, and must not claim this. Default: false for a durable store.
   */
  readonly erases?: boolean;
}

/**
 * The storage of one member. The node loads it, uses it and closes it.
 *
 * @category Pluggable interfaces
 */
export interface Storage {
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
  /** Opens a storage of the same kind in another directory, for a backup. Optional. */
  openNew?(folder: string): Promise<Storage>;
  /** Closes both stores. It must do nothing when called twice. */
  close(): Promise<void>;
}
