// Lists who has changed which rows of a transactional machine, from a log archive.

import type { BackupStore } from '../../backups/index.ts';
import { CoxswainError } from '../../errors.ts';
import { checkInteger, checkObject, checkText } from '../../host/index.ts';
import { checkGuards, checkKnown } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import {
  type HistoryRecord,
  pathFilter,
  requireSteps,
  type StepObserver,
} from '../../machines/index.ts';
import { type Archive, usableFromMs } from './archive.ts';
import type { ArchivedBackup } from './archive-files.ts';
import { noArchive, openTarget } from './preview-restore.ts';

/** The options of `machineHistory`. A record has to match all that are given. */
export interface MachineHistoryOptions {
  /** The name of the machine in the option `machines`. */
  readonly machine: string;
  /** Lists only changes at, below or above this path, such as `accounts/ann`. */
  readonly path?: string;
  /** The name of a command, a timer or a message, or `patch` or `migrate`. */
  readonly command?: string;
  /** The name of a token, or the ID of a member. */
  readonly by?: string;
  /** The first entry, and the entry before which to stop. Default: all after the oldest backup. */
  readonly from?: number;
  readonly until?: number;
  /** The first and the last time, in ms since 1970. */
  readonly fromMs?: number;
  readonly untilMs?: number;
  /** The most records: a count. Default: all. */
  readonly limit?: number | undefined;
  /** Chooses a cluster if the directory has files of several. The error lists the values. */
  readonly source?: string | undefined;
}

/** What `machineHistory` has searched. It is the return value of its generator. */
export interface HistorySummary {
  /** The entries in which the machine was transactional, and their times in ms since 1970. */
  readonly first: { readonly index: number; readonly atMs: number };
  readonly last: { readonly index: number; readonly atMs: number };
  /** The names and callers of all steps in the range, whether they matched or not. */
  readonly names: readonly string[];
  readonly callers: readonly string[];
}

const TEXTS = ['machine', 'path', 'command', 'by', 'source'] as const;
const NUMBERS = ['from', 'until', 'fromMs', 'untilMs', 'limit'] as const;
const NEVER = Number.POSITIVE_INFINITY;

/**
 * Yields the steps of a transactional machine with the rows that they changed, the oldest first.
 * `folder` has the scheduled backups and their log archive. None of the machine's code is needed.
 * It may also be `s3://BUCKET/PREFIX`, or a store with `openObject`.
 *
 * Rejects with ERR_INVALID_OPTION, ERR_WRONG_CLUSTER, ERR_STORE_CORRUPT, and with ERR_COMPACTED if
 * the range begins or ends before the archive or has a gap.
 */
export async function* machineHistory(
  folder: string | BackupStore,
  options: MachineHistoryOptions,
): AsyncGenerator<HistoryRecord, HistorySummary, undefined> {
  checkOptions(options);
  const archive = await openTarget(folder, { source: options.source });
  try {
    if (archive === undefined || !Number.isFinite(archive.entries.beginsAt)) {
      throw noArchive('a history', folder);
    }
    return yield* historyIn(archive, options);
  } finally {
    await archive?.release();
  }
}

async function* historyIn(
  archive: Archive,
  options: MachineHistoryOptions,
): AsyncGenerator<HistoryRecord, HistorySummary, undefined> {
  const { from, fromMs, limit = NEVER, machine, until = NEVER, untilMs = NEVER } = options;
  // The tools for members' folders do without the code of a cluster.
  const { HistoryReplay } = await import('../../cluster/internal.ts');
  const byTime = fromMs === undefined ? undefined : { wallMs: fromMs - 1 };
  const start = from === undefined ? byTime : { index: from - 1 };
  const backup = await (start ? archive.backupUpTo(start) : archive.oldestBackup());
  const search = new Search(options);
  const replay = await HistoryReplay.open(
    machine,
    backup.storage.snapshots,
    backup.snapshot,
    search,
  );
  const here = () => ({ index: replay.point.index, atMs: replay.point.at().wallMs });
  let first = replay.machine && { ...here(), index: replay.point.index + 1 };
  let left = limit;
  reading: for await (const batch of archive.after(
    backup,
    Math.min(until, archive.entries.last + 1),
  )) {
    for (const entry of batch) {
      // The first entries of a new leader come before it has logged the time of day.
      const hasTime = entry.kind !== 'noop' && entry.kind !== 'version';
      if (hasTime && replay.point.wallMsOf(entry) > untilMs + LATE_MS) break reading;
      replay.take(entry);
      first ??= replay.machine && here();
      if (search.records.length === 0) continue;
      for (const record of search.records.splice(0, left)) yield record;
      left = limit - search.count;
      if (left <= 0) break reading;
    }
  }
  // A wrong clock may have dated the backup, so the steps in the range decide first.
  if (start === undefined && search.names.size === 0) checkEndsAfter(backup, until, untilMs);
  if (first === undefined) throw noHistory(machine, replay.versions);
  return { first, last: here(), names: [...search.names], callers: [...search.callers] };
}

function checkEndsAfter(oldest: ArchivedBackup, until: number, untilMs: number): void {
  const [first, firstMs] = [oldest.snapshot.index + 1, usableFromMs(oldest)];
  if (until > first && untilMs >= firstMs) return;
  const begin = `the history begins at entry ${first} (${new Date(firstMs).toISOString()})`;
  throw new CoxswainError('ERR_COMPACTED', `the range ends before the oldest backup: ${begin}`);
}

/** A step has the time at which it ran, and its entry may have been appended this much later. */
const LATE_MS = 60_000;

class Search implements StepObserver {
  readonly records: HistoryRecord[] = [];
  readonly names = new Set<string>();
  readonly callers = new Set<string>();
  readonly wantsPath: StepObserver['wantsPath'];
  count = 0;
  readonly #options: MachineHistoryOptions;

  constructor(options: MachineHistoryOptions) {
    this.#options = options;
    this.wantsPath = options.path === undefined ? () => true : pathFilter(options.path);
  }

  wantsStep({ atMs, by, index, name }: Parameters<StepObserver['wantsStep']>[0]): boolean {
    const {
      by: caller = by,
      command = name,
      from = 0,
      fromMs = 0,
      untilMs = NEVER,
    } = this.#options;
    if (index < from || atMs < fromMs || atMs > untilMs) return false;
    this.names.add(name);
    if (by !== undefined) this.callers.add(by);
    return name === command && by === caller;
  }

  found(record: HistoryRecord): void {
    if (record.changes.length === 0 && this.#options.path !== undefined) return;
    this.records.push(record);
    this.count++;
  }
}

function checkOptions(options: MachineHistoryOptions): void {
  checkObject('options', options);
  checkKnown('', options, [...TEXTS, ...NUMBERS]);
  checkGuards('', options, ['path', 'command', 'by', 'from', 'until', 'fromMs', 'untilMs']);
  for (const name of TEXTS) {
    if (options[name] !== undefined || name === 'machine')
      checkText(name, options[name] as string, 8192);
  }
  for (const name of NUMBERS) {
    const least = name.endsWith('Ms') ? 0 : 1;
    if (options[name] !== undefined)
      checkInteger(name, options[name], least, Number.MAX_SAFE_INTEGER);
  }
  const { from = 0, fromMs = 0, path = '', until = NEVER, untilMs = NEVER } = options;
  // An empty variable in a script must not turn `accounts/$ID` into all accounts.
  requireSteps(path.endsWith('/') ? `${path}/` : path);
  if (from >= until || fromMs > untilMs) throw invalidArgument('the range ends before it begins');
}

function noHistory(machine: string, versions: ReadonlyMap<string, number>): Error {
  if ((versions.get(machine) ?? 0) > 0) {
    return invalidArgument(
      `the machine '${machine}' logs commands in this range, so its rows have no history. Only ` +
        '0.8.0 and earlier releases log commands. `coxswain log dump` lists its commands',
    );
  }
  const known = [...versions.keys()].filter((name) => name !== machine).join(', ') || 'none';
  return invalidArgument(`the archive has no machine '${machine}' in this range; it has: ${known}`);
}
