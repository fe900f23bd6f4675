// One replication run: its progress, its rate, and whether it has stalled.

import { TimeWindow } from '../../host/index.ts';
import { checkArgument, isObject, oneOf, type Rule, TEXT } from '../../lib/check-arguments.ts';
import type { ClockPair } from '../clock-pair.ts';

/** The peer and the direction of a run. */
export interface SyncTaskAbout {
  /** The site or the database at the other end. */
  readonly peer: string;
  readonly direction: 'push' | 'pull';
  /** The kind of peer. Default `site`. */
  readonly kind?: 'site' | 'database';
}

/** The progress of a run, for `SyncMonitor.recordProgress`. */
export interface SyncProgress {
  /** The position that has been applied, as a revision or a number of records. */
  readonly cursor: number;
  /** The position to reach. Undefined if the source does not know it. */
  readonly target?: number | undefined;
  /**
   * The time of the oldest unapplied change, in ms since 1970. Pass it for an unreachable peer too:
   * any change since it was last heard from may be missing.
   */
  readonly oldestAtMs?: number | undefined;
  /** The number of bytes so far. */
  readonly bytes?: number | undefined;
  /** True if work was done that does not move the cursor, as in an initial copy. */
  readonly isBusy?: boolean;
  /** Why nothing can be applied now. Undefined while nothing is wrong. */
  readonly reason?: string | undefined;
  /** The number of records that the destination refuses now. */
  readonly refused?: number;
}

/** The state of an active run. */
export interface TaskReport extends SyncTaskAbout {
  readonly task: string;
  readonly cursor: number;
  readonly target: number | undefined;
  readonly records: number;
  readonly bytes: number;
  /** The rate at which the cursor has moved in the last 30 seconds. */
  readonly perSecond: number;
  /** The time left at this rate, in ms. Undefined below one per second, as too unreliable. */
  readonly etaMs: number | undefined;
  /** How long work has been pending without progress, in ms. */
  readonly stalledForMs: number;
}

/** The target reached this revision at this time. */
interface TargetSample {
  readonly revision: number;
  readonly atMs: number;
}

const PACE_MS = 30_000;
const SLOWEST_PER_SECOND = 1;
const MAX_MARKS = 64;

const OBJECT: Rule = { accepted: 'an object', accepts: isObject };
const NUMBER: Rule = { accepted: 'a number', accepts: Number.isFinite };

/** Throws ERR_INVALID_OPTION. */
export function checkAbout(name: string, about: SyncTaskAbout): void {
  checkArgument(name, about, OBJECT);
  checkArgument(`${name}.peer`, about.peer, TEXT);
  checkArgument(`${name}.direction`, about.direction, oneOf('push', 'pull'));
  checkArgument(`${name}.kind`, about.kind ?? 'site', oneOf('site', 'database'));
}

/** Throws ERR_INVALID_OPTION. A lag of NaN would never raise an alert. */
export function checkProgress(name: string, progress: SyncProgress): void {
  checkArgument(name, progress, OBJECT);
  checkArgument(`${name}.cursor`, progress.cursor, NUMBER);
  for (const field of ['target', 'oldestAtMs', 'bytes', 'refused'] as const) {
    if (progress[field] !== undefined) checkArgument(`${name}.${field}`, progress[field], NUMBER);
  }
}

export class SyncRun {
  readonly id: string;
  readonly about: SyncTaskAbout;
  records = 0;
  errors = 0;
  #progress: SyncProgress = { cursor: 0 };
  #hasProgress = false;
  #marks: readonly TargetSample[] = [];
  /** The cursor at the start of the run. */
  #from: number | undefined;
  readonly #startedMs: number;
  readonly #moves = new TimeWindow(PACE_MS, () => ({ distance: 0 }));
  /** Since when work has been pending without progress; undefined if it has caught up. */
  #idleSinceMs: number | undefined;

  /** `before` is the previous run. The changes that it left unapplied keep their age. */
  constructor(id: string, about: SyncTaskAbout, { nowMs }: ClockPair, before?: SyncRun) {
    this.id = id;
    this.about = about;
    this.#startedMs = nowMs;
    if (before === undefined) return;
    this.#progress = before.#progress;
    this.#hasProgress = before.#hasProgress;
    if (before.#hasProgress) this.#from = before.#progress.cursor;
    this.#marks = before.#marks;
    this.#idleSinceMs = before.#idleSinceMs;
  }

  move(progress: SyncProgress, { nowMs }: ClockPair): void {
    const { cursor, isBusy = false, target = cursor } = progress;
    const distance = this.#hasProgress ? cursor - this.#progress.cursor : 0;
    // A peer that was restored from a backup counts from an earlier revision.
    if (distance > 0) this.#moves.current(nowMs).distance += distance;
    this.#progress = progress;
    this.#hasProgress = true;
    // If the cursor moved back, progress counts from there.
    this.#from = Math.min(this.#from ?? cursor, cursor);
    const left = this.#marks.filter(({ revision }) => revision > cursor);
    const isNew = target > Math.max(cursor, left.at(-1)?.revision ?? 0);
    this.#marks = thin(isNew ? [...left, { revision: target, atMs: nowMs }] : left);
    if (!this.isBehind) this.#idleSinceMs = undefined;
    else if (distance !== 0 || isBusy) this.#idleSinceMs = nowMs;
    else this.#idleSinceMs ??= nowMs;
  }

  get isBehind(): boolean {
    const { cursor, oldestAtMs, target = cursor } = this.#progress;
    return target > cursor || oldestAtMs !== undefined;
  }

  /** The number of missing revisions; undefined if it is unknown. */
  get lag(): number | undefined {
    const { cursor, target } = this.#progress;
    return target === undefined ? undefined : Math.max(0, target - cursor);
  }

  /** From 0 to 1; undefined if there is nothing to do, or the amount is unknown. */
  get done(): number | undefined {
    const { cursor, target = cursor } = this.#progress;
    const from = this.#from ?? cursor;
    return target > cursor ? (cursor - from) / (target - from) : undefined;
  }

  get isBusy(): boolean {
    return this.#progress.isBusy ?? false;
  }

  get reason(): string | undefined {
    return this.#progress.reason;
  }

  get refused(): number {
    return this.#progress.refused ?? 0;
  }

  lagMs({ nowMs, wallMs }: ClockPair): number {
    const { oldestAtMs } = this.#progress;
    if (oldestAtMs !== undefined) return Math.max(0, wallMs - oldestAtMs);
    return nowMs - (this.#marks[0]?.atMs ?? nowMs);
  }

  stalledForMs({ nowMs }: ClockPair): number {
    return nowMs - (this.#idleSinceMs ?? nowMs);
  }

  report(moment: ClockPair): TaskReport {
    const { bytes = 0, cursor, target } = this.#progress;
    const { nowMs } = moment;
    const distance = this.#moves.parts(nowMs).reduce((sum, part) => sum + part.distance, 0);
    const overMs = Math.min(PACE_MS, Math.max(1000, nowMs - this.#startedMs));
    const perSecond = (distance / overMs) * 1000;
    const isSteady = target !== undefined && perSecond >= SLOWEST_PER_SECOND;
    return {
      task: this.id,
      ...this.about,
      cursor,
      target,
      records: this.records,
      bytes,
      perSecond,
      etaMs: isSteady ? (Math.max(0, target - cursor) / perSecond) * 1000 : undefined,
      stalledForMs: this.stalledForMs(moment),
    };
  }
}

/** Merges neighbours. The age of a change may then be too high for a while, but never too low. */
function thin(marks: readonly TargetSample[]): readonly TargetSample[] {
  if (marks.length <= MAX_MARKS) return marks;
  return marks.flatMap(({ revision }, at) => {
    const first = marks[at - 1];
    if (at % 2 === 0) return at === marks.length - 1 ? [marks[at] as TargetSample] : [];
    return [{ revision, atMs: first?.atMs ?? 0 }];
  });
}
