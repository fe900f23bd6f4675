// Makes one backup in each period, and removes the oldest ones.
//
// The store is the only record of what was backed up. A timer in the process would start again
// with each restart and election, and frequent ones would put the backup off for ever.
import type { Readable, Writable } from 'node:stream';
import type { Clock, Logger, WaitOptions } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import {
  checkText,
  guardLogger,
  silentLogger,
  systemClock,
  Wakeup,
  withDeadline,
} from '../host/index.ts';
import {
  CLOCK,
  checkArgument,
  checkOptions,
  LOGGER,
  MILLISECONDS,
  type Rules,
  SIGNAL,
  TEXT,
  wholeNumber,
  withMethods,
} from '../lib/check-arguments.ts';
import { invalidArgument } from '../lib/error-helpers.ts';
import type { Metric, MetricSource, Reading, Readings } from '../monitor/index.ts';
import { backupName, type NamedBackup, parseBackupName } from './backup-name.ts';
import type { BackupStore } from './backup-store.ts';
import { LogArchive, type LogArchiveOptions } from './log-archive.ts';
import { uploadBackup } from './upload-backup.ts';

/** The part of a `RaftNode` or a `FileVersionStore` that a schedule uses. */
export interface BackedUpNode {
  backup(to: Writable, options: WaitOptions): Promise<unknown>;
  status(): { readonly cluster: string; readonly id: string };
  /** Provides the labels of the schedule's metrics. */
  metrics?(): { readonly cluster: string; readonly member: string };
}

/** The options of `scheduleBackups`. */
export interface BackupScheduleOptions {
  /** A `RaftNode` or a `FileVersionStore`. */
  readonly node: BackedUpNode;
  /** `backupFolder(path)`, or your own object store. */
  readonly to: BackupStore;
  /** The period in ms, at least 1000. Periods count from 1970, so a day begins at midnight UTC. */
  readonly everyMs: number;
  /** The number of backups to keep, at least 1. */
  readonly keep: number;
  /**
   * Begins each name, percent-encoded. Only backups with this prefix are counted and removed.
   * Default: the id of the cluster, which all members share.
   */
  readonly prefix?: string | undefined;
  /** The time limit for one backup, and for each other call of the store. Default: an hour. */
  readonly timeoutMs?: number | undefined;
  /** Gets an error for each backup that fails. Default: nothing is logged. */
  readonly logger?: Logger | undefined;
  /** Default: the system clock. */
  readonly clock?: Clock | undefined;
}

/** Scheduled backups. While it runs, it is a source for `AlertManager` and `prometheusText`. */
export interface BackupSchedule extends MetricSource, Readings {
  /** When the newest backup in the store began, in ms since 1970. Undefined if none is known. */
  readonly lastBackupAt: number | undefined;
  /**
   * Makes backups until `signal` is aborted, and then resolves. A backup that fails is logged, and
   * repeated within a minute. Rejects only with ERR_INVALID_OPTION.
   */
  run(until: { readonly signal: AbortSignal }): Promise<void>;
}

/** The required options, other than the node. */
export const SCHEDULE_RULES: Rules = {
  to: withMethods('put', 'list', 'remove'),
  everyMs: wholeNumber(1000),
  keep: wholeNumber(1),
};
const REQUIRED: Rules = { node: withMethods('backup', 'status'), ...SCHEDULE_RULES };
const OPTIONAL: Rules = { prefix: TEXT, timeoutMs: MILLISECONDS, logger: LOGGER, clock: CLOCK };

const HOUR_MS = 3_600_000;
/** The wall clock may be set, so no pause is longer. A backup that failed is repeated then. */
const LONGEST_PAUSE_MS = 60_000;
/** A newer snapshot may remove the one that is being uploaded. That is no reason to wait. */
const ATTEMPTS = 5;

/**
 * Creates a schedule, which does nothing until `run` is called. Throws ERR_INVALID_OPTION.
 *
 * @example
 * ```ts
 * const to = backupFolder('/mnt/backups');
 * const backups = scheduleBackups({ node, to, everyMs: 3_600_000, keep: 24, logger: console });
 * await node.whileLeader((leadership) => backups.run(leadership));
 * ```
 */
export function scheduleBackups(options: BackupScheduleOptions): BackupSchedule {
  checkOptions('scheduleBackups', options, { ...REQUIRED, ...OPTIONAL });
  for (const [name, rule] of Object.entries(REQUIRED)) {
    checkArgument(`scheduleBackups: ${name}`, Reflect.get(options, name), rule);
  }
  if (options.prefix !== undefined) checkText('scheduleBackups: prefix', options.prefix, 512);
  return new Schedule({ ...options });
}

/** A schedule whose options have been checked. It can also archive the log. */
export class Schedule implements BackupSchedule {
  lastBackupAt: number | undefined;
  readonly archive: LogArchive | undefined;
  readonly #wakeup: Wakeup;
  /** When the latest upload began, which may still be under way. */
  #uploadMs = 0;
  /** All names in the store when it was last listed. */
  #names: readonly string[] = [];
  readonly #options: BackupScheduleOptions;
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** Uploads that failed. A store that lists them all the same may have only a part of them. */
  readonly #failed = new Set<string>();
  #signal: AbortSignal | undefined;

  constructor(options: BackupScheduleOptions, archive?: LogArchiveOptions) {
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#logger = guardLogger(options.logger ?? silentLogger);
    this.#wakeup = new Wakeup(this.#clock);
    this.archive =
      archive &&
      new LogArchive({
        ...archive,
        clusterId: () => options.node.status().cluster,
        prefix: () => this.#prefix(),
        store: {
          list: (signal) => this.#list(signal).then(() => this.#names),
          put: (name, content, signal) => this.#putLog(name, content, signal),
        },
        clock: this.#clock,
        logger: this.#logger,
        backupAtMs: () => Math.max(this.lastBackupAt ?? 0, this.#uploadMs),
        restarted: this.#wakeup.wake,
      });
  }

  async run(until: { readonly signal: AbortSignal }): Promise<void> {
    checkArgument('run: signal', until?.signal, SIGNAL);
    if (this.#isRunning) {
      throw invalidArgument('run: this schedule is running already');
    }
    const { signal } = until;
    this.#signal = signal;
    // An archive that starts anew needs a backup after its first file.
    if (this.archive !== undefined) await this.archive.tryFlush(signal);
    await Promise.all([this.#runBackups(signal), this.archive?.run(signal)]);
  }

  async #runBackups(signal: AbortSignal): Promise<void> {
    const { everyMs } = this.#options;
    for (let doneMs: number | undefined; !signal.aborted; ) {
      const startMs = this.#periodStart();
      // A time in a later period is from a clock that was wrong.
      const neededMs = this.archive?.needsBackupFromMs ?? 0;
      const dueMs = neededMs < startMs + everyMs ? Math.max(startMs, neededMs) : startMs;
      try {
        if (dueMs !== doneMs) await this.#backUpFrom(dueMs, signal);
        doneMs = dueMs;
      } catch (err) {
        if (!signal.aborted) this.#logger.error({ err }, 'a backup failed, and will be retried');
      }
      const untilNextMs = startMs + everyMs - this.#clock.wallMs();
      await this.#wakeup.pause(Math.max(1, Math.min(untilNextMs, LONGEST_PAUSE_MS)), signal);
    }
  }

  read(): readonly Reading[] {
    const { everyMs, node } = this.#options;
    const ageMs = this.#ageMs();
    const { id } = node.status();
    const { archive } = this;
    const overdue: readonly Reading[] =
      archive === undefined
        ? []
        : [['backup_log_overdue', ageMs === undefined ? 'gone' : overdueShare(archive), id]];
    return [
      ...overdue,
      ['backup_age_ms', ageMs ?? 'gone', id],
      ['backup_age_periods', ageMs === undefined ? 'gone' : ageMs / everyMs, id],
    ];
  }

  collect(): readonly Metric[] {
    const { everyMs, node } = this.#options;
    const ageMs = this.#ageMs();
    if (ageMs === undefined) return [];
    const names = node.metrics?.();
    const labels = names === undefined ? {} : { cluster_name: names.cluster, member: names.member };
    const gauge = (name: string, help: string, value: number): Metric => {
      return { name, type: 'gauge', help, divisor: 1000, samples: [{ labels, value }] };
    };
    const ofBackups = [
      gauge('coxswain_backup_age_seconds', 'Age of the last backup; since 1970 if none', ageMs),
      gauge('coxswain_backup_period_seconds', 'Planned time between two backups', everyMs),
    ];
    if (this.archive === undefined) return ofBackups;
    const { ageMs: logAgeMs, everyMs: logEveryMs } = this.archive;
    return [
      ...ofBackups,
      gauge('coxswain_backup_log_age_seconds', 'Age of the oldest unarchived entry', logAgeMs),
      gauge('coxswain_backup_log_period_seconds', 'Planned time between log files', logEveryMs),
    ];
  }

  get #isRunning(): boolean {
    return this.#signal?.aborted === false;
  }

  /** Without a backup it counts from 1970, not from the start: restarts would hide that. */
  #ageMs(): number | undefined {
    if (!this.#isRunning) return undefined;
    return Math.max(0, this.#clock.wallMs() - (this.lastBackupAt ?? 0));
  }

  #periodStart(): number {
    const { everyMs } = this.#options;
    return Math.floor(this.#clock.wallMs() / everyMs) * everyMs;
  }

  #prefix(): string {
    const { node, prefix } = this.#options;
    return encodeURIComponent(prefix ?? node.status().cluster);
  }

  /** Makes a backup, unless one has begun at `startMs` or later. */
  async #backUpFrom(startMs: number, signal: AbortSignal): Promise<void> {
    let backups = await this.#list(signal);
    if (!backups.some(({ atMs }) => atMs >= startMs)) {
      const name = await this.#upload(startMs, signal);
      backups = await this.#list(signal);
      if (!backups.some((backup) => backup.name === name)) {
        // More uploads would only fill the store, so the next one waits for the next period.
        this.#logger.error({ name }, 'a backup was stored, but list does not return its name');
        return;
      }
      this.#logger.info({ name }, 'a backup was stored');
    }
    const oldest = backups.slice(this.#options.keep).map(({ name }) => name);
    const keptFromMs = backups.slice(0, this.#options.keep).at(-1)?.atMs ?? 0;
    const logs = this.archive?.expired(this.#names, keptFromMs) ?? [];
    for (const name of [...this.#failed, ...oldest, ...logs]) await this.#remove(name, signal);
  }

  /** Returns the complete backups with this prefix, the newest first. */
  async #list(signal: AbortSignal): Promise<readonly NamedBackup[]> {
    const { everyMs, to } = this.#options;
    const names = await this.#limited('listing the backups', signal, (own) => to.list(own));
    checkArgument('the result of list', names, {
      accepted: 'a list of names',
      accepts: (value) => Array.isArray(value) && value.every(TEXT.accepts),
    });
    this.#names = names;
    const listed = new Set(names);
    for (const name of this.#failed) {
      if (listed.has(name)) listed.delete(name);
      else this.#failed.delete(name);
    }
    // A wrong clock has dated the later ones. They must not put off backups, or push them out.
    const prefix = this.#prefix();
    const endMs = this.#periodStart() + everyMs;
    const backups = [...listed]
      .flatMap((name) => parseBackupName(name) ?? [])
      .filter((backup) => backup.prefix === prefix && backup.atMs < endMs)
      .sort((a, b) => b.atMs - a.atMs);
    this.lastBackupAt = backups[0]?.atMs;
    return backups;
  }

  /** Returns the name of the new backup. */
  async #upload(fromMs: number, signal: AbortSignal): Promise<string> {
    const { node, timeoutMs = HOUR_MS, to } = this.#options;
    const firstMs = Math.max(fromMs, this.#clock.wallMs());
    for (let attempt = 0; ; attempt++) {
      // Each attempt has a name of its own, because the previous `put` may still be cleaning up.
      this.#uploadMs = Math.max(firstMs + attempt, this.#clock.wallMs());
      const name = backupName(this.#prefix(), this.#uploadMs);
      try {
        await this.#limited(`the backup ${name}`, signal, (limited) =>
          uploadBackup(
            {
              write: (stream, own) => node.backup(stream, { signal: own, timeoutMs }),
              put: (content, own) => to.put(name, content, own),
            },
            limited,
          ),
        );
        this.#failed.delete(name);
        return name;
      } catch (error) {
        this.#failed.add(name);
        const isReplaced = error instanceof CoxswainError && error.code === 'ERR_COMPACTED';
        if (!isReplaced || attempt + 1 === ATTEMPTS) throw error;
      }
    }
  }

  async #putLog(name: string, content: Readable, signal: AbortSignal): Promise<void> {
    const { to } = this.#options;
    await this.#limited(`the log file ${name}`, signal, (own) => to.put(name, content, own));
    if (content.readableEnded) return;
    throw new CoxswainError('ERR_STORE_FAILED', 'put resolved before it had read the whole file');
  }

  /** Only logs a failure, because the next period's backup does not depend on it. */
  async #remove(name: string, signal: AbortSignal): Promise<void> {
    try {
      await this.#limited(`removing ${name}`, signal, (own) => this.#options.to.remove(name, own));
    } catch (err) {
      signal.throwIfAborted();
      this.#logger.error({ err, name }, 'an old or incomplete backup could not be removed');
    }
  }

  #limited<T>(
    what: string,
    signal: AbortSignal,
    work: (signal: AbortSignal) => PromiseLike<T>,
  ): Promise<T> {
    const { timeoutMs: ms = HOUR_MS } = this.#options;
    const late = () =>
      new CoxswainError('ERR_TIMEOUT', `${what} took over ${ms} ms`, { retryable: true });
    return withDeadline({ clock: this.#clock, ms, late, signal }, work);
  }
}

/** Above 1 after ten periods, but not within a minute. */
function overdueShare({ ageMs, everyMs }: LogArchive): number {
  return ageMs / Math.max(10 * everyMs, 60_000);
}
