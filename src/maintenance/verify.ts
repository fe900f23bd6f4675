// Reads everything in a store, and lists all that is wrong with it.
import type { BackupStore } from '../backups/index.ts';
import type { LogEntry, LogStore, SnapshotStore, Storage, StoredLog } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { rawCodec, readStored, verifySnapshot } from '../formats/index.ts';
import { invalidArgument } from '../lib/error-helpers.ts';
import { decodeBody } from './entry-body.ts';
import { type Finding, Findings } from './findings.ts';
import { type MemberStore, type OpenSource, openerOf, sourceToShow } from './folder.ts';
import {
  missingState,
  readEntries,
  readMember,
  SHALLOW_ADVICE,
  type StoredMember,
} from './stored-member.ts';

const COVERED =
  'no data is lost, because the snapshot covers this damage. The member replaces the damaged ' +
  'file when it starts. Check its disk';

const IN_ARCHIVE =
  'a restore uses the files of other members in its place, and refuses a target that it cannot ' +
  'reach. Make a new backup, and check the store';

/** Running members remove their oldest backups, with which the check of an archive begins. */
const ATTEMPTS = 3;

/** The result of `verify`. */
export interface Verification {
  /** All problems, up to 1000. If there are none, a node can use the store. */
  readonly findings: readonly Finding[];
  /** The number of entries that could be read. */
  readonly entries: number;
  /** The length of the latest snapshot with all its parts. 0 if none could be read. */
  readonly snapshotBytes: number;
}

/**
 * Reads the whole log and the latest snapshot of a stopped member, and changes nothing. All
 * problems are findings, even if the store cannot be opened. Rejects with ERR_STORE_LOCKED while
 * the member is running.
 *
 * A shallow snapshot is a finding with ERR_INVALID_OPTION: the state is then in the machine's own
 * data, which cannot be checked here.
 */
export async function verify(from: MemberStore | BackupStore): Promise<Verification> {
  let open = await sourceToShow(from);
  for (let attempt = 1; ; attempt++) {
    const result = await verifyOnce(open);
    const { archive } = open;
    const hasUnread = result.findings.some(({ code }) => code !== 'ERR_STORE_CORRUPT');
    if (archive === undefined || !hasUnread || attempt === ATTEMPTS) return result;
    // If the store cannot be listed again, the findings stand.
    const present = await archive.afterRemovals().catch(archive.release);
    if (!present) return result;
    open = await sourceToShow(await openerOf(present));
  }
}

async function verifyOnce(open: OpenSource): Promise<Verification> {
  const findings = new Findings();
  const { archive } = open;
  const unlessIncomplete = (error: unknown): undefined => {
    if (!(error instanceof CoxswainError) || error.code !== 'ERR_COMPACTED') throw error;
    findings.add(error, IN_ARCHIVE);
  };
  const storage = await findings.of('open', archive ? () => open().catch(unlessIncomplete) : open);
  const found = storage && (await inspect(storage, findings));
  const missing = missingState(found?.member);
  if (missing !== undefined) findings.add(invalidArgument(missing), SHALLOW_ADVICE);
  await findings.of('read', async () => {
    for await (const problem of archive?.problems() ?? []) findings.add(problem, IN_ARCHIVE);
  });
  const damage = found?.stored?.damage;
  if (damage !== undefined) findings.add(new CoxswainError('ERR_STORE_CORRUPT', damage), COVERED);
  if (storage !== undefined) await findings.of('close', () => storage.close());
  else await archive?.release();
  return {
    findings: findings.list,
    entries: found?.entries ?? 0,
    snapshotBytes: found?.snapshotBytes ?? 0,
  };
}

export interface Inspected extends Omit<Verification, 'findings'> {
  /** Undefined if the log could not be loaded. */
  readonly stored: StoredLog | undefined;
  /** Undefined if a node could not open the store. */
  readonly member: StoredMember | undefined;
}

/** Examines an open storage, which stays open. Rejects only if another process uses it. */
export async function inspect(storage: Storage, findings: Findings): Promise<Inspected> {
  const { log, snapshots } = storage;
  const stored = await findings.of('load', () => log.load());
  const snapshotBytes = await findings.of('load a snapshot', () => checkSnapshot(snapshots));
  const member = stored && (await findings.of('read', () => readMember(stored, storage)));
  const entries = stored && (await checkEntries(stored, log, findings));
  return { stored, member, entries: entries ?? 0, snapshotBytes: snapshotBytes ?? 0 };
}

/** Reads the latest snapshot, and returns its length. 0 if there is none. */
async function checkSnapshot(snapshots: SnapshotStore): Promise<number> {
  const snapshot = await snapshots.latest();
  return snapshot === undefined ? 0 : verifySnapshot(snapshots, snapshot);
}

/** Returns the number of entries that could be read. */
async function checkEntries(
  { base, last }: StoredLog,
  log: LogStore,
  findings: Findings,
): Promise<number> {
  let count = 0;
  let before: PreviousEntry = { ...base, timeMs: 0 };
  const unreadable = (index: number, cause: unknown): void => {
    findings.add(cause);
    before = { ...before, index };
  };
  for await (const entries of readEntries(log, base.index + 1, last.index + 1, unreadable)) {
    for (const entry of entries) {
      try {
        checkEntry(entry, before);
      } catch (cause) {
        findings.add(cause);
      }
      before = entry;
      count++;
    }
  }
  return count;
}

type PreviousEntry = Pick<LogEntry, 'index' | 'term' | 'timeMs'>;

function checkEntry(entry: LogEntry, before: PreviousEntry): void {
  const { index, kind, term, timeMs } = entry;
  if (index !== before.index + 1 || term < before.term || timeMs < before.timeMs) {
    const message = `${nameOf(entry)} must not follow ${nameOf(before)}`;
    throw new CoxswainError('ERR_STORE_CORRUPT', message);
  }
  // Only the state machine can tell whether a command is valid.
  readStored(kind, index, () => decodeBody(entry, rawCodec.command));
}

function nameOf({ index, term, timeMs }: PreviousEntry): string {
  return `entry ${index}@${term} with time ${timeMs} ms`;
}
