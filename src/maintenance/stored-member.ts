// Opens and reads the store of a stopped member, for all tools in this folder.
import type {
  LogEntry,
  LogStore,
  Members,
  Storage,
  StoredLog,
  StoredSnapshot,
} from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import {
  decodeIdentity,
  decodeSnapshotHeader,
  loadState,
  nameMembers,
  readMembers,
  type StoreIdentity,
} from '../formats/index.ts';
import { readLog } from '../host/index.ts';

/** The content of a store, as a node finds it when it opens. */
export interface StoredMember {
  /** Undefined if no member has used the store so far. */
  readonly identity: StoreIdentity | undefined;
  readonly log: StoredLog;
  readonly snapshot: StoredSnapshot | undefined;
  /** The configurations that can be active, by version. */
  readonly members: readonly Members[];
}

/** Opens the storage of one member. The caller closes it. */
export type OpenStorage = () => Promise<Storage>;

/** Opens the storage to fill. It is always the same one. */
export type OpenTarget = (source: Storage) => Promise<Storage>;

/** Opens and reads a store. Rejects if something is wrong with it. */
export async function openMember(open: OpenStorage): Promise<[StoredMember, Storage]> {
  const storage = await open();
  try {
    return [await readMember(await storage.log.load(), storage), storage];
  } catch (cause) {
    // A locked store belongs to another process, and must not be closed.
    if (!isLocked(cause)) await Promise.allSettled([storage.close()]);
    throw cause;
  }
}

/** Reads the content of an open store. Rejects with the errors of a node that opens. */
export async function readMember(stored: StoredLog, storage: Storage): Promise<StoredMember> {
  const identity = stored.meta && decodeIdentity(stored.meta);
  const { log, snapshot } = await loadState(stored, storage.snapshots);
  const configs = await readMembers({ log, snapshot }, storage.log);
  return {
    identity,
    log,
    snapshot,
    members: configs.map((each) => nameMembers(each, each.members)),
  };
}

/**
 * When the last entry was written, by the leader's wall clock, in ms since 1970. If the log is
 * empty, the snapshot may know.
 */
export function lastTimeOf({ log, snapshot }: StoredMember): number {
  return Math.max(log.lastTimeMs, snapshot ? decodeSnapshotHeader(snapshot.header).timeMs : 0);
}

/** Says why the store is not complete by itself. Undefined unless its snapshot is shallow. */
export function missingState(member: StoredMember | undefined): string | undefined {
  const snapshot = member?.snapshot;
  const synced = snapshot && decodeSnapshotHeader(snapshot.header).synced;
  if (synced === undefined) return undefined;
  return (
    `the store lacks the state up to entry ${synced.index}: its snapshot is shallow, and only ` +
    "the state machine's own data has that state"
  );
}

export const SHALLOW_ADVICE: string =
  'use node.backup() of a running member. Or start this member once with a machine that has no ' +
  'syncApplied(), await node.takeSnapshot(), and close it: that needs no majority, and puts the ' +
  'whole state into the store';

export function isLocked(cause: unknown): boolean {
  return cause instanceof CoxswainError && cause.code === 'ERR_STORE_LOCKED';
}

/** The most entries, and the most bytes, in one read. */
const MAX_READ_ENTRIES = 4096;
const MAX_READ_BYTES = 1024 * 1024;

/**
 * Reads entries [from, until), some at a time. An entry that cannot be read ends it. With
 * `unreadable`, that is called instead, and reading goes on with the next entry.
 */
export async function* readEntries(
  log: LogStore,
  from: number,
  until: number,
  unreadable?: (index: number, cause: unknown) => void,
): AsyncGenerator<readonly LogEntry[], void, undefined> {
  let most = MAX_READ_ENTRIES;
  for (let at = from; at < until;) {
    let entries: readonly LogEntry[];
    try {
      entries = await readLog(log, at, Math.min(until, at + most), MAX_READ_BYTES);
    } catch (cause) {
      if (unreadable === undefined) throw cause;
      // Smaller reads find the entries before and after the damage.
      if (most === 1) unreadable(at++, cause);
      most = Math.max(1, Math.floor(most / 2));
      continue;
    }
    yield entries;
    at += entries.length;
    most = Math.min(2 * most, MAX_READ_ENTRIES);
  }
}
