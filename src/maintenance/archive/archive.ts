// A folder of scheduled backups with a log archive. Each state that it can restore is a backup, and
// the entries after that backup.
import { compareStamps, type NamedBackup } from '../../backups/index.ts';
import type { LogEntry, Storage } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { encodeIdentity } from '../../formats/index.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { AppliedPoint, appliedAt } from '../../node/index.ts';
import { joinedStorage } from '../joined-storage.ts';
import { type ArchivedBackup, damageOf, readLogFile } from './archive-files.ts';
import { type ArchiveListing, isArchive, listArchive } from './archive-listing.ts';
import { ArchivedEntries, PREFETCHED } from './archived-entries.ts';

/** The point in time to restore. Without one, it is the last archived entry. */
export interface RestoreTarget {
  /** Stops before the entry with this index. */
  readonly until?: number;
  /** Stops before the first entry that is later than this time, in ms since 1970. */
  readonly untilMs?: number;
  /** Chooses a cluster if the directory has files of several. The error lists the values. */
  readonly source?: string | undefined;
}

export interface ArchiveCut {
  readonly backup: ArchivedBackup;
  /** The last entry to restore. */
  readonly last: number;
}

export class Archive {
  readonly entries: ArchivedEntries;
  readonly listing: ArchiveListing;
  /** The backups that were tried in vain. */
  readonly #damaged = new Map<ArchivedBackup, CoxswainError>();

  constructor(listing: ArchiveListing) {
    this.listing = listing;
    this.entries = new ArchivedEntries(listing);
  }

  /** Says what is wrong with each file that was passed over so far. */
  get passedOver(): readonly string[] {
    const errors = [
      ...this.listing.unreadable.map(({ error }) => error),
      ...this.#damaged.values(),
    ];
    return [...errors.map(({ message }) => message), ...this.entries.problems];
  }

  /** Drops what was fetched from an object store. The archive can still be used. */
  readonly release = (): Promise<void> => this.listing.source.release();

  /** For the `catch` of work after which the archive would have stayed in use. */
  readonly abandon = async (error: unknown): Promise<never> => {
    await this.release();
    throw error;
  };

  /** Rejects with ERR_INVALID_OPTION, ERR_COMPACTED or ERR_STORE_CORRUPT. */
  async cutAt({ until, untilMs }: RestoreTarget): Promise<ArchiveCut> {
    const { entries } = this;
    if (untilMs !== undefined) return this.#cutAtTime(untilMs);
    const last = until === undefined ? entries.last : until - 1;
    if (last > entries.last) {
      const accepted = `accepted: up to ${entries.last + 1}, or none`;
      throw invalidArgument(
        `until is ${until}, but the archive ends at ${entries.last}; ${accepted}`,
      );
    }
    const backup = await this.backupUpTo({ index: last });
    const reach = entries.reachFrom(backup.snapshot.index);
    if (reach < last) {
      const damage = [...this.#damaged].find(([{ snapshot }]) => snapshot.index > reach)?.[1];
      throw damage === undefined ? entries.lacksEntry(reach + 1) : needed(damage, reach);
    }
    if (until === undefined) this.#checkNothingIsNewer();
    return { backup, last };
  }

  /** An unreadable backup may have later entries, unless the archive's end was written after it. */
  #checkNothingIsNewer(): void {
    const { backups, logs, unreadable } = this.listing;
    const { last } = this.entries;
    const ends = [
      ...backups.filter(({ snapshot }) => snapshot.index === last),
      ...logs.filter((log) => log.last === last),
    ];
    const newer = unreadable.find((backup) => !ends.some((end) => isLater(end, backup)));
    if (newer !== undefined) throw needed(newer.error, last);
  }

  /**
   * Confirms a backup whose head says that it ends by this time. A new leader logs the time of day
   * only before its first command. A backup from before then has log time, which may be far behind.
   */
  async #endsBy(backup: ArchivedBackup, untilMs: number): Promise<boolean> {
    const { entries } = this;
    const { index } = backup.snapshot;
    if ((await entries.tryRead(index, index + 1)).some(isCommand)) return true;
    const point = new AppliedPoint(appliedAt(backup.snapshot));
    reading: for await (const batch of entries.readable(index + 1, entries.reachFrom(index))) {
      for (const entry of batch) {
        if (entry.kind === 'version') point.raise(entry, Number.POSITIVE_INFINITY);
        if (!isCommand(entry)) continue;
        if (point.wallMsOf(entry) <= untilMs) return true;
        break reading;
      }
    }
    // From an earlier backup, the entries themselves tell. Otherwise only the member's clock does.
    const hasEarlier = entries.ranges.some(({ first, last }) => first < index && index <= last);
    return !hasEarlier && backup.atMs <= untilMs;
  }

  /** Whoever has asked for a time cannot do much with indexes alone. */
  #withTimes(error: unknown, lastMs: number, untilMs: number): unknown {
    if (!(error instanceof CoxswainError) || error.retryable) return error;
    const nextMs = this.listing.backups.map(usableFromMs).findLast((ms) => ms > untilMs);
    const next = nextMs === undefined ? '' : `, and the next backup is from ${timeText(nextMs)}`;
    const message = `${error.message}. The entries can be read up to ${timeText(lastMs)}${next}`;
    return new CoxswainError(error.code, message, { cause: error });
  }

  /**
   * The newest sound backup up to that entry or time. Without either, the oldest sound one since
   * the log has been archived.
   */
  async backupUpTo(limit?: { index: number } | { wallMs: number }): Promise<ArchivedBackup> {
    const { backups, unreadable } = this.listing;
    const fits = ({ snapshot }: ArchivedBackup) => {
      if (limit === undefined) return snapshot.index >= this.entries.beginsAt;
      if ('index' in limit) return snapshot.index <= limit.index;
      return appliedAt(snapshot).wallMs <= limit.wallMs;
    };
    const isDiverged = ({ identity }: ArchivedBackup) => Number(identity.repairFrom > 0);
    const candidates = (limit === undefined ? backups.toReversed() : backups).filter(fits);
    let damage = unreadable[0]?.error;
    for (const backup of candidates.sort((one, other) => isDiverged(one) - isDiverged(other))) {
      if (limit && 'wallMs' in limit && !(await this.#endsBy(backup, limit.wallMs))) continue;
      const found = await damageOf(backup);
      if (found === undefined) return backup;
      this.#damaged.set(backup, found);
      damage = found;
    }
    const oldest = backups.at(-1);
    const since = oldest ? `: its oldest is from ${timeText(usableFromMs(oldest))}` : '';
    throw damage ?? this.entries.lacks(`a backup from before that point${since}`);
  }

  /** Where a whole history begins: at the oldest backup of some member. */
  async oldestBackup(): Promise<ArchivedBackup> {
    const backup = await this.backupUpTo();
    const { index } = backup.snapshot;
    const damaged = [...this.#damaged].filter(([{ snapshot }]) => snapshot.index < index);
    const cause = [
      ...this.listing.unreadable.filter((other) => isLater(backup, other)),
      ...damaged.map(([{ prefix }, error]) => ({ prefix, error })),
    ].find(({ prefix }) => prefix === backup.prefix)?.error;
    if (cause === undefined) return backup;
    if (cause.retryable) throw cause;
    const advice = `To begin the history at the next backup, add --from ${index + 1}`;
    throw new CoxswainError(cause.code, `${cause.message}. ${advice}`, { cause });
  }

  /** The entries after the backup and before `until`, some at a time. */
  async *after({ snapshot }: ArchivedBackup, until: number): AsyncGenerator<readonly LogEntry[]> {
    for (let from = snapshot.index + 1; from < until;) {
      const batch = await this.entries.read(from, until);
      from += batch.length;
      yield batch;
    }
  }

  /** Calls `visit` with each entry after the backup and its time, until that returns true. */
  async scan(
    backup: ArchivedBackup,
    until: number,
    visit: (entry: LogEntry, wallMs: number) => boolean,
  ): Promise<LogEntry | undefined> {
    const point = new AppliedPoint(appliedAt(backup.snapshot));
    let { wallMs } = point.at();
    for await (const batch of this.after(backup, until)) {
      for (const entry of batch) {
        if (entry.kind === 'version') point.raise(entry, Number.POSITIVE_INFINITY);
        // A new leader logs the time of day only after its first entry, which changes nothing.
        if (entry.kind !== 'noop') wallMs = point.wallMsOf(entry);
        if (visit(entry, wallMs)) return entry;
      }
    }
    return undefined;
  }

  /** Looks like a stopped member that has the backup and the entries after it. */
  storageOf({ backup, last }: ArchiveCut): Storage {
    const { identity, snapshot, storage } = backup;
    const joined = joinedStorage({
      snapshots: storage.snapshots,
      snapshot,
      last,
      read: (from, until) => this.entries.read(from, until),
      meta: encodeIdentity(identity),
      hardState: { term: snapshot.term, commit: last },
    });
    return { ...joined, close: this.release };
  }

  /** The archive as it is now, if files have been removed since it was listed. */
  async afterRemovals(): Promise<Archive | undefined> {
    const { cluster, names, source } = this.listing;
    const present = await source.list();
    const kept = new Set(present);
    if (!isArchive(names.filter((name) => !kept.has(name)))) return undefined;
    return new Archive(await listArchive(source, present, cluster));
  }

  /** Reads every file, and yields all damage and every gap. Files may expire meanwhile. */
  async *problems(): AsyncGenerator<unknown> {
    const { backups, logs, source, unreadable } = this.listing;
    const { beginsAt, last, ranges } = this.entries;
    yield* unreadable.map(({ error }) => error);
    const exists = (name: string) => source.readStart(name, 1).then(Boolean, () => true);
    for (const backup of backups) {
      const damage = await damageOf(backup);
      if (damage !== undefined && (await exists(backup.name))) yield damage;
    }
    for (const [at, log] of logs.entries()) {
      for (const { name } of logs.slice(at, at + PREFETCHED)) source.prefetch(name);
      const file = await readLogFile(source, log).catch((error: Error) => error);
      if (file instanceof Error && (await exists(log.name))) yield file;
    }
    const beforeGaps = ranges.filter((range) => range.last >= beginsAt && range.last < last);
    for (const range of beforeGaps) yield this.entries.lacksEntry(range.last + 1);
  }

  async #cutAtTime(untilMs: number): Promise<ArchiveCut> {
    const backup = await this.backupUpTo({ wallMs: untilMs });
    let lastMs = appliedAt(backup.snapshot).wallMs;
    const later = await this.scan(backup, this.entries.last + 1, (_, wallMs) => {
      lastMs = wallMs;
      return wallMs > untilMs;
    }).catch((error: unknown) => {
      throw this.#withTimes(error, lastMs, untilMs);
    });
    if (later !== undefined) return { backup, last: later.index - 1 };
    throw invalidArgument(
      `no archived entry is later than ${timeText(untilMs)}, so entries before that time may be ` +
        `missing. The last one is from ${timeText(lastMs)}; accepted: an earlier time, or none`,
    );
  }
}

/** Each member counts its own eras, so only the dates compare the files of two members. */
function isLater(one: NamedBackup, other: NamedBackup): boolean {
  return one.prefix === other.prefix ? compareStamps(one, other) > 0 : one.atMs > other.atMs;
}

function isCommand({ kind }: LogEntry): boolean {
  return kind === 'command' || kind === 'session-command';
}

export function usableFromMs({ atMs, snapshot }: ArchivedBackup): number {
  return Math.max(atMs, appliedAt(snapshot).wallMs);
}

function needed(cause: CoxswainError, reach: number): CoxswainError {
  if (cause.retryable) return cause;
  const message =
    `${cause.message}. That backup may have entries that no other file has. To restore without ` +
    `them, add --until ${reach + 1}`;
  return new CoxswainError(cause.code, message, { cause });
}

function timeText(ms: number): string {
  return new Date(ms).toISOString();
}
