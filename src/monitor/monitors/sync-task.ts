// One run of a synchronisation: how far it is, how fast it goes, and whether it stands still.

import { TimeWindow } from '../../host/index.ts';
import { checkArgument, isObject, oneOf, type Rule, TEXT } from '../../lib/check-arguments.ts';
import type { Moment } from '../moment.ts';

export interface SyncTaskAbout {
  /** The site or the database at the other end. */
  readonly peer: string;
  readonly direction: 'push' | 'pull';
  /** What the peer is. Default `site`. */
  readonly kind?: 'site' | 'database';
}

export interface SyncProgress {
  /** What has been applied, as a revision or a number of records. */
  readonly cursor: number;
  /** What there is to apply. Undefined if the source cannot tell. */
  readonly target?: number | undefined;
  /**
   * When the oldest change was made that is not applied, in ms since 1970. Pass it for a peer that
   * cannot be reached as well: nobody knows what has changed there since it was last heard.
   */
  readonly oldestAtMs?: number | undefined;
  /** The number of bytes so far. */
  readonly bytes?: number | undefined;
  /** True if work was done that does not move the cursor, as in a first copy. */
  readonly isBusy?: boolean;
  /** Why nothing can be applied now. Undefined while nothing is wrong. */
  readonly reason?: string | undefined;
  /** The number of records that the destination refuses now. */
  readonly refused?: number;
}

export interface TaskReport extends SyncTaskAbout {
  readonly task: string;
  readonly cursor: number;
  readonly target: number | undefined;
  readonly records: number;
  readonly bytes: number;
  /** How fast the cursor has moved in the last half minute. */
  readonly perSecond: number;
  /** The time left at this pace, in ms. Undefined below one a second, as it would be a guess. */
  readonly etaMs: number | undefined;
  /** For how long nothing has moved although there is something to do, in ms. */
  readonly stalledForMs: number;
}

/** The target reached this revision at this time. */
interface Mark {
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

export class SyncTask {
  readonly id: string;
  readonly about: SyncTaskAbout;
  records = 0;
  errors = 0;
  #progress: SyncProgress = { cursor: 0 };
  #hasProgress = false;
  #marks: readonly Mark[] = [];
  /** Where the cursor was when the run began. */
  #from: number | undefined;
  readonly #startedMs: number;
  readonly #moves = new TimeWindow(PACE_MS, () => ({ distance: 0 }));
  /** Since when it has had something to do without getting on; undefined if it has caught up. */
  #idleSinceMs: number | undefined;

  /** `before` is the last run: changes that it has left are as old as they were. */
  constructor(id: string, about: SyncTaskAbout, { nowMs }: Moment, before?: SyncTask) {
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

  move(progress: SyncProgress, { nowMs }: Moment): void {
    const { cursor, isBusy = false, target = cursor } = progress;
    const distance = this.#hasProgress ? cursor - this.#progress.cursor : 0;
    // A peer that was restored from a backup counts from an earlier revision.
    if (distance > 0) this.#moves.current(nowMs).distance += distance;
    this.#progress = progress;
    this.#hasProgress = true;
    // A cursor that went back begins anew.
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

  /** How many revisions are missing; undefined if nobody can tell. */
  get lag(): number | undefined {
    const { cursor, target } = this.#progress;
    return target === undefined ? undefined : Math.max(0, target - cursor);
  }

  /** From 0 to 1; undefined if there is nothing to do, or nobody can tell how much. */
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

  lagMs({ nowMs, wallMs }: Moment): number {
    const { oldestAtMs } = this.#progress;
    if (oldestAtMs !== undefined) return Math.max(0, wallMs - oldestAtMs);
    return nowMs - (this.#marks[0]?.atMs ?? nowMs);
  }

  stalledForMs({ nowMs }: Moment): number {
    return nowMs - (this.#idleSinceMs ?? nowMs);
  }

  report(moment: Moment): TaskReport {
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

/** Joins neighbours. Then the age of a change may be too high for a while, but never too low. */
function thin(marks: readonly Mark[]): readonly Mark[] {
  if (marks.length <= MAX_MARKS) return marks;
  return marks.flatMap(({ revision }, at) => {
    const first = marks[at - 1];
    if (at % 2 === 0) return at === marks.length - 1 ? [marks[at] as Mark] : [];
    return [{ revision, atMs: first?.atMs ?? 0 }];
  });
}
