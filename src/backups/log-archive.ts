// Copies a member's committed entries into the store that has its backups.
//
// As for backups, the store is the only record of what was archived. The archive never delays a
// write. If the member has compacted entries that the archive lacks, the archive starts again at
// the present entry, and a new backup closes the gap.
import { Readable } from 'node:stream';
import type { Clock, LogEntry, Logger } from '../contracts/index.ts';
import { encodeArchiveFile } from '../formats/index.ts';
import { pause } from '../host/index.ts';
import { logName, type NamedLog, parseLogName } from './backup-name.ts';
import type { BackupStore } from './backup-store.ts';

/** The committed entries of a node. A backup has to catch up with them before it begins. */
export interface ArchivedLog {
  readonly base: number;
  readonly last: number;
  bytesAfter(index: number): number;
  keepAfter(index: number): void;
  read(from: number, until: number, maxBytes: number): Promise<readonly LogEntry[]>;
}

export interface LogArchiveOptions {
  readonly log: ArchivedLog;
  readonly everyMs: number;
  readonly birth: () => string | undefined;
}

export interface LogArchiveParts extends LogArchiveOptions {
  readonly clusterId: () => string;
  readonly prefix: () => string;
  /** Its calls have a time limit. */
  readonly store: Pick<BackupStore, 'list' | 'put'>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** When the newest backup began. */
  readonly backupAtMs: () => number;
  /** Is called when `needsBackupFromMs` has changed. */
  readonly restarted: () => void;
}

const FILE_BYTES = 16 * 1024 * 1024;
/** Between two reads, the event loop does other work. */
const READ_BYTES = 512 * 1024;
const LOOK_MS = 1000;
const REPEATED_ERROR_MS = 60_000;

export class LogArchive {
  /** The archive can be restored only once a backup has begun at this time or later. */
  needsBackupFromMs = 0;
  readonly #parts: LogArchiveParts;
  /** The last entry when the member had caught up. It cannot have archived a later one before. */
  readonly #caughtUpTo: number;
  /** The last archived entry, or 0. Undefined until the store has been listed. */
  #upTo: number | undefined;
  /** When the archive was last seen to have every committed entry. */
  #completeMs: number;
  #errorMs = Number.NEGATIVE_INFINITY;
  #flushing: Promise<void> = Promise.resolve();

  constructor(parts: LogArchiveParts) {
    this.#parts = parts;
    this.#caughtUpTo = Math.max(parts.log.base, parts.log.last);
    this.#completeMs = parts.clock.now();
  }

  get everyMs(): number {
    return this.#parts.everyMs;
  }

  /** The oldest entry that is not archived is at most this old. */
  get ageMs(): number {
    const { clock, log } = this.#parts;
    if (this.#upTo !== undefined && this.#upTo >= log.last) this.#completeMs = clock.now();
    return clock.now() - this.#completeMs;
  }

  /** Resolves when the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, everyMs, log } = this.#parts;
    for (let dueMs = clock.now() + everyMs; !signal.aborted; ) {
      await pause(clock, Math.max(1, Math.min(LOOK_MS, Math.ceil(dueMs - clock.now()))), signal);
      // A store that fails is tried only once in a period.
      const isFailing = Number.isFinite(this.#errorMs);
      const isFull = !isFailing && log.bytesAfter(this.#upTo ?? log.last) >= FILE_BYTES;
      if (signal.aborted || (clock.now() < dueMs && !isFull)) continue;
      dueMs = clock.now() + everyMs;
      await this.tryFlush(signal);
    }
  }

  /** Begins after the earlier calls have ended. Logs a failure, but at most once a minute. */
  tryFlush(signal: AbortSignal): Promise<void> {
    this.#flushing = this.#flushing.then(() => this.#tryFlush(signal));
    return this.#flushing;
  }

  async #tryFlush(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#parts;
    try {
      await this.#flush(signal);
      if (Number.isFinite(this.#errorMs)) logger.info({}, 'the log is being archived again');
      this.#errorMs = Number.NEGATIVE_INFINITY;
    } catch (err) {
      if (signal.aborted || clock.now() < this.#errorMs + REPEATED_ERROR_MS) return;
      this.#errorMs = clock.now();
      logger.error({ err }, 'the log could not be archived. Writes go on, and this is retried');
    }
  }

  /** Of all names in the store, returns the files that a backup from `oldestMs` makes needless. */
  expired(names: readonly string[], oldestMs: number): readonly string[] {
    // The newest file stays, because its name says where the archive goes on.
    const logs = this.#ownLogs(names).slice(0, -1);
    return logs.flatMap(({ atMs, name }) => (atMs < oldestMs ? name : []));
  }

  async #flush(signal: AbortSignal): Promise<void> {
    const { clock, log, logger, store } = this.#parts;
    this.#upTo ??= this.#resume(await store.list(signal));
    const [startMs, { last }] = [clock.now(), log];
    for (let upTo = this.#upTo; upTo < last; upTo = this.#upTo) {
      const isStart = upTo === 0 || upTo < log.base;
      const first = isStart ? last : upTo + 1;
      log.keepAfter(Math.max(first - 1, log.base));
      // If even the last entry was compacted, the backup alone has it.
      const entries = first > log.base ? await this.#read(first, last) : [];
      const atMs = this.#stamp();
      if (entries.length > 0) await this.#put(entries, { atMs, isStart }, signal);
      this.#upTo = entries.at(-1)?.index ?? last;
      log.keepAfter(this.#upTo);
      if (isStart) this.#needBackup(atMs);
      if (!isStart || upTo === 0) continue;
      const gap = `the archive lacks the entries after ${upTo}, because they were compacted`;
      logger.warn({}, `${gap}. This member makes a new backup now, of entry ${last} or later`);
    }
    this.#completeMs = startMs;
  }

  #resume(names: readonly string[]): number {
    const logs = this.#ownLogs(names);
    const start = logs.findLast(({ first, isStart }, at) => {
      return isStart || first > (logs[at - 1]?.last ?? first) + 1;
    });
    this.#needBackup(start?.atMs ?? 0);
    const upTo = logs.at(-1)?.last ?? 0;
    if (upTo <= this.#caughtUpTo) return upTo;
    const message =
      `the archive has entries up to ${upTo}, but the log ended at ${this.#caughtUpTo}, so the ` +
      'data directory was replaced by an older copy. The archive starts again. Move the files ' +
      `of ${this.#parts.prefix()} from before this start out of the store`;
    this.#parts.logger.error({}, message);
    return 0;
  }

  /** Even if the clock was set back, a file must not look older than the backup before it. */
  #stamp(): number {
    const { backupAtMs, clock } = this.#parts;
    return Math.max(Math.floor(clock.wallMs()), backupAtMs() + 1);
  }

  #needBackup(fromMs: number): void {
    this.needsBackupFromMs = fromMs;
    this.#parts.restarted();
  }

  #ownLogs(names: readonly string[]): readonly NamedLog[] {
    const own = this.#parts.prefix();
    const logs = names.flatMap((name) => parseLogName(name) ?? []);
    return logs.filter(({ prefix }) => prefix === own).sort((one, other) => one.last - other.last);
  }

  /** Reads as many entries as one file takes. */
  async #read(first: number, last: number): Promise<readonly LogEntry[]> {
    const entries: LogEntry[] = [];
    for (let bytes = 0; first + entries.length <= last && bytes < FILE_BYTES; ) {
      const more = await this.#parts.log.read(first + entries.length, last + 1, READ_BYTES);
      for (const entry of more) {
        entries.push(entry);
        bytes += entry.body.length;
      }
    }
    return entries;
  }

  async #put(
    entries: readonly LogEntry[],
    file: Pick<NamedLog, 'atMs' | 'isStart'>,
    signal: AbortSignal,
  ): Promise<void> {
    const { birth, clusterId, prefix, store } = this.#parts;
    const origin = { clusterId: clusterId(), birth: birth() ?? '' };
    const bytes = await encodeArchiveFile({ ...origin, entries });
    const range = { first: entries[0]?.index ?? 0, last: entries.at(-1)?.index ?? 0 };
    const name = logName({ ...file, ...range, prefix: prefix() });
    await store.put(name, Readable.from([bytes], { objectMode: false }), signal);
  }
}
