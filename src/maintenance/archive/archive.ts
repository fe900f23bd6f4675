// A folder of scheduled backups with a log archive. Each state that it can restore is a backup, and
// the entries after that backup.
import type { LogEntry, Storage } from '../../contracts/index.ts';
import { CoxswainError, isDamage } from '../../errors.ts';
import { encodeIdentity, verifySnapshot } from '../../formats/index.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { AppliedPoint, appliedAt } from '../../node/index.ts';
import { joinedStorage } from '../joined-storage.ts';
import { type ArchivedBackup, type ArchiveListing, readLogFile } from './archive-listing.ts';
import { ArchivedEntries } from './archived-entries.ts';

/** The point in time to restore. Without one, it is the last archived entry. */
export interface RestoreTarget {
  /** Stops before the entry with this index. */
  readonly until?: number | undefined;
  /** Stops before the first entry that is later than this time, in ms since 1970. */
  readonly untilMs?: number | undefined;
  /** Chooses a cluster if the folder has files of several. The error lists the values. */
  readonly source?: string | undefined;
}

export interface ArchiveCut {
  readonly backup: ArchivedBackup;
  /** The last entry to restore. */
  readonly last: number;
}

export class Archive {
  readonly entries: ArchivedEntries;
  readonly #listing: ArchiveListing;

  constructor(listing: ArchiveListing) {
    this.#listing = listing;
    this.entries = new ArchivedEntries(listing);
  }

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
    if (reach < last) throw entries.lacks(`entry ${reach + 1}`);
    // It may have been the newest one, and nothing says up to which entry.
    const [unknown] = until === undefined ? this.#listing.problems : [];
    if (unknown !== undefined && this.#listing.logs.length === 0) throw unknown;
    return { backup, last };
  }

  /**
   * The newest sound backup up to that entry or time. Without either, the oldest sound one since
   * the log has been archived.
   */
  async backupUpTo(limit?: { index: number } | { wallMs: number }): Promise<ArchivedBackup> {
    const { backups, problems } = this.#listing;
    const fits = ({ snapshot }: ArchivedBackup) => {
      if (limit === undefined) return snapshot.index >= this.entries.beginsAt;
      if ('index' in limit) return snapshot.index <= limit.index;
      return appliedAt(snapshot).wallMs <= limit.wallMs;
    };
    const isDiverged = ({ identity }: ArchivedBackup) => Number(identity.repairFrom > 0);
    const candidates = (limit === undefined ? backups.toReversed() : backups).filter(fits);
    let [damage] = problems;
    for (const backup of candidates.sort((one, other) => isDiverged(one) - isDiverged(other))) {
      const found = await damageOf(backup);
      if (found === undefined) return backup;
      damage = found;
    }
    const oldest = backups.at(-1)?.snapshot;
    const since = oldest ? `: its oldest is from ${timeText(appliedAt(oldest).wallMs)}` : '';
    throw damage ?? this.entries.lacks(`a backup from before that point${since}`);
  }

  /** The entries after the backup and before `until`, some at a time. */
  async *after({ snapshot }: ArchivedBackup, until: number): AsyncGenerator<readonly LogEntry[]> {
    for (let from = snapshot.index + 1; from < until; ) {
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
    return joinedStorage({
      snapshots: storage.snapshots,
      snapshot,
      last,
      read: (from, until) => this.entries.read(from, until),
      meta: encodeIdentity(identity),
      hardState: { term: snapshot.term, commit: last },
    });
  }

  /** Reads every file, and yields all damage and every gap. */
  async *problems(): AsyncGenerator<unknown> {
    const { backups, logs, problems } = this.#listing;
    const { beginsAt, last, ranges } = this.entries;
    yield* problems;
    for (const backup of backups) yield* [await damageOf(backup)].filter(Boolean);
    for (const log of logs)
      yield* await readLogFile(log).then(
        () => [],
        (error) => [error],
      );
    const beforeGaps = ranges.filter((range) => range.last >= beginsAt && range.last < last);
    for (const range of beforeGaps) yield this.entries.lacks(`entry ${range.last + 1}`);
  }

  async #cutAtTime(untilMs: number): Promise<ArchiveCut> {
    const backup = await this.backupUpTo({ wallMs: untilMs });
    let lastMs = appliedAt(backup.snapshot).wallMs;
    const later = await this.scan(backup, this.entries.last + 1, (_, wallMs) => {
      lastMs = wallMs;
      return wallMs > untilMs;
    });
    if (later !== undefined) return { backup, last: later.index - 1 };
    throw invalidArgument(
      `no archived entry is later than ${timeText(untilMs)}, so entries before that time may be ` +
        `missing. The last one is from ${timeText(lastMs)}; accepted: an earlier time, or none`,
    );
  }
}

async function damageOf(backup: ArchivedBackup): Promise<CoxswainError | undefined> {
  try {
    await verifySnapshot(backup.storage.snapshots, backup.snapshot);
    return undefined;
  } catch (cause) {
    if (!isDamage(cause)) throw cause;
    return new CoxswainError('ERR_STORE_CORRUPT', `${backup.path} is damaged`, { cause });
  }
}

function timeText(ms: number): string {
  return new Date(ms).toISOString();
}
