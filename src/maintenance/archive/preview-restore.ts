// Finds out what a restore from a log archive would contain.
import { existsSync } from 'node:fs';
import { type BackupStore, isUrl } from '../../backups/index.ts';
import { msgpack } from '../../formats/index.ts';
import { checkInteger, checkObject, checkText } from '../../host/index.ts';
import { checkGuards, checkKnown } from '../../lib/check-arguments.ts';
import { invalidArgument, messageOf } from '../../lib/error-helpers.ts';
import { appliedAt } from '../../node/index.ts';
import { type DumpedEntry, dumped } from '../dump.ts';
import { archiveAt, isStore } from '../folder.ts';
import type { Archive, ArchiveCut, RestoreTarget } from './archive.ts';
import { countHandedOut, findPurge } from './left-out.ts';
import type { OnFetched } from './store-source.ts';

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
  /**
   * The first purge that is left out. The restore may bring back data that was erased. For a purge
   * in a gap of the archive, and for an object store, it may be a later purge.
   */
  readonly purgedAt: number | undefined;
  /** Says what is wrong with each damaged or unreadable file that was passed over. */
  readonly passedOver?: readonly string[];
  /**
   * How many messages consumers got after the target, as far as the archive shows. Their effects
   * remain. Undefined if the count has failed, which `passedOver` then says, and after `recover`
   * from an object store.
   */
  readonly messagesHandedOut?: number;
}

export const TARGET_OPTIONS: readonly string[] = ['until', 'untilMs', 'source'];
/** The latest time that a `Date` can have. */
const MAX_TIME_MS = 8.64e15;

/**
 * Reads what `recover` would read from a directory of scheduled backups, and writes nothing.
 * Rejects like `recover`. `folder` may also be `s3://BUCKET/PREFIX`, or a store with `openObject`.
 */
export function previewRestore(
  folder: string | BackupStore,
  target: RestoreTarget = {},
): Promise<RestorePreview> {
  return previewWithProgress(folder, target, undefined);
}

export async function previewWithProgress(
  folder: string | BackupStore,
  target: RestoreTarget,
  onFetched: OnFetched | undefined,
): Promise<RestorePreview> {
  checkObject('target', target);
  checkKnown('', target, TARGET_OPTIONS);
  if (!isStore(folder)) checkText('folder', folder, 4096);
  const archive = await openTarget(folder, target, onFetched);
  if (archive === undefined) throw noArchive('a preview', folder);
  try {
    return await previewOf(archive, await archive.cutAt(target), true);
  } finally {
    await archive.release();
  }
}

/** Undefined if `from` is no archive, and there is no target. Rejects with ERR_INVALID_OPTION. */
export async function openTarget(
  from: unknown,
  target: RestoreTarget,
  onFetched?: OnFetched,
): Promise<Archive | undefined> {
  const { source, until, untilMs } = target;
  if ((until ?? untilMs) === undefined) checkGuards('', target, ['until', 'untilMs']);
  if (until !== undefined) checkInteger('until', until, 1, Number.MAX_SAFE_INTEGER);
  if (untilMs !== undefined) checkInteger('untilMs', untilMs, 0, MAX_TIME_MS);
  if (source !== undefined) checkText('source', source, 2048);
  if (until !== undefined && untilMs !== undefined) {
    throw invalidArgument('the target has both an index and a time; give one of them');
  }
  const archive = await archiveAt(from, source, onFetched);
  if (archive !== undefined || (until ?? untilMs ?? source) === undefined) return archive;
  throw noArchive(source === undefined ? 'a restore to a point in time' : 'a source', from);
}

/** The count of messages reads all later files, which only a dry run fetches from a store. */
export async function previewOf(
  archive: Archive,
  cut: ArchiveCut,
  isDryRun = false,
): Promise<RestorePreview> {
  const { backup, last: index } = cut;
  const { entries } = archive;
  let atMs = appliedAt(backup.snapshot).wallMs;
  await archive.scan(backup, index + 1, (_, wallMs) => {
    atMs = wallMs;
    return false;
  });
  // The target may be just before a gap or a damaged file.
  const [next] = await entries.tryRead(index + 1, index + 2);
  const purgedAt = await findPurge(archive, index);
  // What lies after the target must not keep anybody from restoring.
  const counts = isDryRun || !archive.listing.source.isRemote || index === entries.last;
  const [count] = await Promise.allSettled([counts ? countHandedOut(archive, cut) : undefined]);
  const failures = count.status === 'rejected' ? [count.reason] : [];
  return {
    backup: { path: backup.path, index: backup.snapshot.index },
    logFiles: entries.countFiles(backup.snapshot.index + 1, index),
    last: { index, atMs },
    next: next && dumped(next, msgpack()),
    archivedUpTo: entries.last,
    purgedAt,
    ...(count.status === 'fulfilled' &&
      count.value !== undefined && { messagesHandedOut: count.value }),
    passedOver: [
      ...archive.passedOver,
      ...failures.map((error) => `the count of later messages: ${messageOf(error)}`),
    ],
  };
}

export function noArchive(what: string, from: unknown): Error {
  if (typeof from === 'string' && !isUrl(from) && !existsSync(from)) {
    return invalidArgument(`the directory ${from} does not exist`);
  }
  return invalidArgument(
    `${what} needs the one directory with the scheduled backups and their log archive ` +
      '(the option backups.logEveryMs), and not a data directory or a single backup',
  );
}
