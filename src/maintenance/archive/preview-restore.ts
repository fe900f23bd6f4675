// Finds out what a restore from a log archive would contain.
import { existsSync } from 'node:fs';
import type { LogEntry } from '../../contracts/index.ts';
import { msgpack } from '../../formats/index.ts';
import { checkInteger, checkObject, checkText } from '../../host/index.ts';
import { checkKnown } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { appliedAt } from '../../node/index.ts';
import { type DumpedEntry, dumped } from '../dump.ts';
import { archiveAt } from '../folder.ts';
import type { Archive, ArchiveCut, RestoreTarget } from './archive.ts';

/** What a restore contains. */
export interface RestorePreview {
  /** The backup with which it begins. */
  readonly backup: { readonly path: string; readonly index: number };
  /** The number of log files that have entries after that backup. */
  readonly logFiles: number;
  /** The last entry that is restored, and its time of day in ms since 1970. */
  readonly last: { readonly index: number; readonly atMs: number };
  /** The first entry that is left out, if the archive has it. */
  readonly next: DumpedEntry | undefined;
  /** The last entry in the archive. */
  readonly archivedUpTo: number;
  /** The first purge that is left out. The restore may bring back data that was erased. */
  readonly purgedAt: number | undefined;
}

export const TARGET_OPTIONS: readonly string[] = ['until', 'untilMs', 'source'];
/** The latest time that a `Date` can have. */
const MAX_TIME_MS = 8.64e15;
/** How the command `purge` ends in MessagePack. */
const PURGE = Buffer.from('\xa4type\xa5purge', 'latin1');

/**
 * Reads what `recover` would read from a folder of scheduled backups, and writes nothing. Rejects
 * like `recover`.
 */
export async function previewRestore(
  folder: string,
  target: RestoreTarget = {},
): Promise<RestorePreview> {
  checkObject('target', target);
  checkKnown('', target, TARGET_OPTIONS);
  checkText('folder', folder, 4096);
  const archive = await openTarget(folder, target);
  if (archive === undefined) throw noArchive('a preview', folder);
  return previewOf(archive, await archive.cutAt(target));
}

/** Undefined if `from` is no archive, and there is no target. Rejects with ERR_INVALID_OPTION. */
export async function openTarget(
  from: unknown,
  { source, until, untilMs }: RestoreTarget,
): Promise<Archive | undefined> {
  if (until !== undefined) checkInteger('until', until, 1, Number.MAX_SAFE_INTEGER);
  if (untilMs !== undefined) checkInteger('untilMs', untilMs, 0, MAX_TIME_MS);
  if (source !== undefined) checkText('source', source, 2048);
  if (until !== undefined && untilMs !== undefined) {
    throw invalidArgument('the target has both an index and a time; give one of them');
  }
  const archive = await archiveAt(from, source);
  if (archive !== undefined || (until ?? untilMs ?? source) === undefined) return archive;
  throw noArchive(source === undefined ? 'a restore to a point in time' : 'a source', from);
}

export async function previewOf(archive: Archive, cut: ArchiveCut): Promise<RestorePreview> {
  const { backup, last: index } = cut;
  const { entries } = archive;
  let atMs = appliedAt(backup.snapshot).wallMs;
  await archive.scan(backup, index + 1, (_, wallMs) => {
    atMs = wallMs;
    return false;
  });
  // The target may be just before a gap or a damaged file.
  const [next] = await entries.read(index + 1, index + 2).catch((): readonly LogEntry[] => []);
  return {
    backup: { path: backup.path, index: backup.snapshot.index },
    logFiles: entries.countFiles(backup.snapshot.index + 1, index),
    last: { index, atMs },
    next: next && dumped(next, msgpack()),
    archivedUpTo: entries.last,
    purgedAt: await findPurge(archive, index + 1),
  };
}

/** Passes over gaps and damaged files, which do not concern a restore that ends before them. */
async function findPurge({ entries }: Archive, start: number): Promise<number | undefined> {
  const codec = msgpack();
  const isPurge = (entry: LogEntry) => {
    // Decoding every entry would take longer than the restore.
    if (!Buffer.from(entry.body.subarray(-PURGE.length)).equals(PURGE)) return false;
    const body = dumped(entry, codec).body as { type?: unknown; command?: { type?: unknown } };
    return (body?.command ?? body)?.type === 'purge';
  };
  for (let from = start; from <= entries.last; ) {
    const batch = await entries.read(from, entries.last + 1).catch((): readonly LogEntry[] => []);
    const found = batch.find(isPurge);
    if (found !== undefined) return found.index;
    from = batch.length > 0 ? from + batch.length : entries.nextFileAfter(from);
  }
  return undefined;
}

export function noArchive(what: string, from: unknown): Error {
  if (typeof from === 'string' && !existsSync(from)) {
    return invalidArgument(`the directory ${from} does not exist`);
  }
  return invalidArgument(
    `${what} needs the one directory with the scheduled backups and their log archive ` +
      '(the option backups.logEveryMs), and not a data directory or a single backup',
  );
}
