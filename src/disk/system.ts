// What the stores need from the operating system: time, files and LevelDB. Tests pass a simulated
// system, whose disks lose, damage and refuse data. It has few calls to simulate, and knows which
// of them a crash may undo. That is why the stores do not use an AbstractLevel.
import type { Clock } from '../contracts/index.ts';

/** The operating system as `FileStorage` needs it, or a simulation of it. */
export interface DiskSystem {
  readonly clock: Pick<Clock, 'now' | 'after'>;
  readonly files: Files;

  /**
   * Makes this process the owner of an existing directory, until the lock is closed or the process
   * ends. Rejects with ERR_STORE_LOCKED if the directory has an owner, be it in another thread or
   * by another path. If it is missing, only `openDatabase` refuses a directory that is open.
   */
  lockFolder?(folder: string): Promise<FolderLock>;

  /**
   * Opens what writes a log. Nothing else that this process does with files may delay it. Default:
   * `files`.
   */
  openLogFiles?(): Promise<LogFiles>;
}

/** The operating system as `LevelStorage` needs it, too. */
export interface System extends DiskSystem {
  /**
   * Opens the LevelDB in a directory, or creates an empty one.
   *
   * Rejects with ERR_STORE_LOCKED if it is open elsewhere, with ERR_STORE_CORRUPT if its files are
   * damaged, and otherwise with ERR_DISK_FULL or ERR_STORE_FAILED.
   */
  openDatabase(folder: string): Promise<Database>;
}

/** The calls for which a write of the log may have to wait. */
export interface LogFiles extends Pick<Files, 'rename' | 'syncFolder'> {
  /** Opens an existing file. */
  open(path: string): Promise<LogFile>;
  /**
   * Returns memory for the next record, of which nothing has to be copied. Its content is undefined
   * at first, and again once it was written.
   */
  room(bytes: number): Uint8Array;
  /** How long the disk took for the last write, in ms. Undefined if nobody has measured it. */
  readonly lastSyncMs: number | undefined;
  /** Must wait for calls that are under way. Files have to be closed before. */
  close(): Promise<void>;
}

/** An open file of the log. */
export interface LogFile {
  /** Writes all bytes, which must be durable when it resolves. It is called again only then. */
  write(at: number, bytes: Uint8Array): Promise<void>;
  close(): Promise<void>;
}

/** An exclusive lock on a member's data directory. */
export interface FolderLock {
  /**
   * Rejects with ERR_STORE_LOCKED if somebody else has opened the directory in spite of the lock.
   */
  check(): Promise<void>;
  close(): Promise<void>;
}

/**
 * Files and directories. Paths are those of the operating system. All methods reject with the
 * system's error, which has a `code`.
 */
export interface Files {
  /**
   * Creates a directory and its parents, readable for its owner only. It must survive a crash, and
   * creating it again must do no harm.
   */
  makeFolder(path: string): Promise<void>;
  /** The names in a directory, in any order. */
  list(folder: string): Promise<readonly string[]>;
  /**
   * `read` and `write` need an existing file. `create` creates an empty one, or empties an existing
   * one. A new name is durable only after `syncFolder`.
   */
  open(path: string, how: 'read' | 'write' | 'create'): Promise<OpenFile>;
  /**
   * Renames a file atomically, and replaces one that has the new name. It is durable only after
   * `syncFolder`.
   */
  rename(from: string, to: string): Promise<void>;
  /**
   * Removes a file. It does no harm if the file does not exist. A process that has the file open
   * can go on using it.
   */
  remove(path: string): Promise<void>;
  syncFolder(path: string): Promise<void>;
  /** The bytes that this process can still use on the file system of the path. */
  freeBytes(path: string): Promise<number>;
}

/** An open file, with reads and writes at any position. */
export interface OpenFile {
  size(): Promise<number>;
  /** Returns fewer than `count` bytes only at the end of the file. */
  read(at: number, count: number): Promise<Uint8Array>;
  /** Writes all bytes, or rejects. They are durable only after `sync`. */
  write(at: number, bytes: Uint8Array): Promise<void>;
  /** Must reject if anything that was written may not be durable. It is not called again then. */
  sync(): Promise<void>;
  /** Cuts the file to this length, to free space. Optional. A crash may undo it. */
  truncate?(bytes: number): Promise<void>;
  close(): Promise<void>;
}

/** A sorted map from bytes to bytes. All methods reject with LevelDB's error. */
export interface Database {
  /** Must be atomic, and durable when it resolves. It is called again only after that. */
  write(pairs: readonly Pair[]): Promise<void>;
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  /** The pairs whose keys are in [from, until), in ascending order, as they are at the call. */
  read(from: Uint8Array, until: Uint8Array): AsyncIterable<Pair>;
  /** The pair with the highest key in [from, until). */
  last(from: Uint8Array, until: Uint8Array): Promise<Pair | undefined>;
  /** Removes the keys in [from, until). After a crash they may be back. */
  clear(from: Uint8Array, until: Uint8Array): Promise<void>;
  /** Frees the space of keys that were removed from [from, until), at once. Optional. */
  shrink?(from: Uint8Array, until: Uint8Array): Promise<void>;
  /**
   * LevelDB's message about data that it dropped when it opened, although the files were sound.
   * Unfinished writes after a power cut do not count.
   */
  readonly dropped: string | undefined;
  /** Must wait for calls that are under way. */
  close(): Promise<void>;
}

/** An entry of a LevelDB database. */
export type Pair = readonly [key: Uint8Array, value: Uint8Array];
