// Opens single backups and log files of an archive.
import type { NamedBackup, NamedLog } from '../../backups/index.ts';
import type { Storage, StoredSnapshot } from '../../contracts/index.ts';
import { CoxswainError, isDamage } from '../../errors.ts';
import {
  type ArchiveFile,
  backupHeadBytes,
  decodeArchiveFile,
  decodeBackupHead,
  type StoreIdentity,
  verifySnapshot,
} from '../../formats/index.ts';
import { backupStorage } from '../backup-file.ts';
import { type ArchiveSource, asUnreadable } from './archive-source.ts';

export interface ArchivedBackup extends NamedBackup {
  readonly path: string;
  readonly storage: Storage;
  readonly snapshot: StoredSnapshot;
  readonly identity: StoreIdentity;
}

/** Enough for the head of a backup, unless its cluster has very many members. */
const START_BYTES = 4096;

/** Returns the error for a damaged or unreadable file. */
export async function readLogFile(
  source: ArchiveSource,
  { first, last, name }: NamedLog,
): Promise<ArchiveFile | CoxswainError> {
  const path = source.pathOf(name);
  try {
    const file = await decodeArchiveFile(await source.read(name), path);
    if (file.entries[0]?.index === first && file.entries.at(-1)?.index === last) return file;
    return new CoxswainError('ERR_STORE_CORRUPT', `${path} has other entries than its name says`);
  } catch (error) {
    return asUnreadable(error);
  }
}

/** Reads only the head. Undefined if its member has removed the backup meanwhile. */
export async function openBackup(
  source: ArchiveSource,
  named: NamedBackup,
): Promise<ArchivedBackup | CoxswainError | undefined> {
  const { name } = named;
  const path = source.pathOf(name);
  try {
    let found = await source.readStart(name, START_BYTES);
    const headBytes = (found && backupHeadBytes(found.start)) ?? 0;
    if (headBytes > START_BYTES) found = await source.readStart(name, headBytes);
    if (found === undefined) return undefined;
    if (headBytes === 0) return new CoxswainError('ERR_STORE_CORRUPT', `${path} is damaged`);
    const head = await decodeBackupHead(found.start.subarray(0, headBytes));
    const bytes = found.bytes - headBytes;
    const storage = backupStorage(path, head, bytes, (at) => source.stream(name, headBytes + at));
    const snapshot = { ...head.snapshot, bytes };
    return { ...named, path, storage, snapshot, identity: head.identity };
  } catch (cause) {
    return problemOf(path, cause);
  }
}

/** Reads the whole backup. */
export function damageOf(backup: ArchivedBackup): Promise<CoxswainError | undefined> {
  return verifySnapshot(backup.storage.snapshots, backup.snapshot).then(
    () => undefined,
    (cause: unknown) => problemOf(backup.path, cause),
  );
}

function problemOf(path: string, cause: unknown): CoxswainError {
  if (!isDamage(cause)) return asUnreadable(cause);
  return new CoxswainError('ERR_STORE_CORRUPT', `${path} is damaged`, { cause });
}
