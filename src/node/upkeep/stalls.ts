// Notices that this member's log store, state machine or event loop has stalled.
//
// The problem: a leads b and c, and its disk blocks a write for a minute. Its process is healthy,
// so a goes on sending heartbeats, b and c see no reason for an election, and every call waits for
// a's disk.
//
// The obvious answer is to measure each write. But a duration is known when the write has ended, a
// minute too late.
//
// The rule: what counts is since when something has been under way. It is checked in each turn of
// the event loop, and there is a timer for the moment at which a limit is exceeded. A blocked event
// loop has no such moment: it is noticed afterwards, as the next turn comes late. The host is told
// at once, and the core, which then offers its leadership to b and c (see raft/stalls.ts).
//
// A leadership transfer is useless if an entry is slow on every member. A follower begins it a
// little later than the leader, so it is not stalled yet when the offer comes. It therefore
// declines from half of its limit on.
//
// Overload is not a stall. The load would follow the leadership, and each election would add to it.
// So a late turn is no reason to hand over while entries or queries come faster than they can be
// handled. And a write that begins a new segment needs over a dozen turns to end, so slow turns do
// not count against that write. After twenty of them, the disk is the cause of the delay.
//
// A stall that goes on for seconds makes the member stuck. It still hears the leader and forwards
// commands, but it applies nothing, so it would never learn that it has been granted a lock.
//
// A long restore is no fault. The core is told of it, since another member is the better leader
// meanwhile. The host is told only if the restore stops reading its snapshot.
import type { Clock, Logger } from '../../contracts/index.ts';
import type { Impairment } from '../../raft/index.ts';
import type { EventQueue } from '../event-queue.ts';
import type { Writer } from '../log/writer.ts';
import type { Applier } from '../machine/applier.ts';
import type { Announcer } from '../observe/announcer.ts';
import type { StallEvent } from '../observe/events.ts';
import type { StallLimits } from '../options/options.ts';

export interface StallsParts {
  readonly limits: StallLimits;
  readonly clock: Pick<Clock, 'now'>;
  readonly logger: Logger;
  readonly writer: Pick<Writer, 'busySinceMs'>;
  readonly applier: Pick<Applier<never, unknown, never, unknown>, 'lateSinceMs' | 'slice' | 'work'>;
  readonly announcer: Pick<Announcer, 'stall'>;
  readonly queue: Pick<EventQueue, 'push'>;
}

const names: Readonly<Record<StallEvent['what'], string>> = {
  store: 'the log store',
  apply: 'the state machine',
  loop: 'the event loop',
};

/** How long a member counts as overloaded after entries have had to wait. */
const OVERLOAD_MS = 10_000;
/** The most slow turns that do not count against one write or entry. */
const MAX_EXCUSED_TURNS = 20;
/** A turn that takes this share of a limit is slow. Twenty faster turns fit within the limit. */
const SLOW_SHARE = 1 / MAX_EXCUSED_TURNS;

/** A stall makes the member stuck after this time, or after `STUCK_LIMITS` of its limit. */
export const STUCK_MS = 5000;
const STUCK_LIMITS = 3;

/** One thing that can stall. */
interface StallWatch {
  readonly what: 'store' | 'apply';
  readonly limit: keyof StallLimits;
  /** When the current work began; Infinity while there is none. */
  readonly sinceMs: () => number;
  /** Start of the stall that was noticed; undefined while there is none. */
  begunMs: number | undefined;
  /** True if the host has been told of that stall. */
  isReported: boolean;
  /** The slow turns during the work that began at `sinceMs`, and their total time. */
  excused: { readonly sinceMs: number; readonly turns: number; readonly ms: number } | undefined;
}

export class Stalls {
  readonly #parts: StallsParts;
  readonly #watches: readonly StallWatch[];
  /** How late the latest turn came since the last check, at most. */
  #lateMs = 0;
  /** How long the event loop was busy since the last check. */
  #busyMs = 0;
  /** True if queries have been put off since the last check. */
  #hasReadBacklog = false;
  /** The core was told of a stall, and not of its end. */
  #isKnown = false;
  #wasStuck = false;
  #isDiskLow = false;
  readonly #impairments = new Set<Impairment>();
  /** The last result of `nextExpiry`. A limit that is exceeded sooner gets another turn. */
  #nextMs = Number.NEGATIVE_INFINITY;

  constructor(parts: StallsParts) {
    const { applier, writer } = parts;
    this.#parts = parts;
    this.#watches = [
      {
        what: 'store',
        limit: 'storeMs',
        sinceMs: () => writer.busySinceMs,
        begunMs: undefined,
        isReported: false,
        excused: undefined,
      },
      {
        what: 'apply',
        limit: 'applyMs',
        sinceMs: () => applier.lateSinceMs,
        begunMs: undefined,
        isReported: false,
        excused: undefined,
      },
    ];
  }

  /** True while a write or an entry has taken half of its limit. */
  get isSlow(): boolean {
    const { clock, limits } = this.#parts;
    return this.#watches.some(
      (watch) => clock.now() >= this.#dueMs(watch) - limits[watch.limit] / 2,
    );
  }

  /** How long the stall has lasted that has made this member stuck; 0 while it is not stuck. */
  get stuckMs(): number {
    return this.#isKnown ? this.#stuckMsAt(this.#parts.clock.now()) : 0;
  }

  /** The core learns of impairments by the same event as of stalls. */
  setImpaired(impairment: Impairment, isImpaired: boolean): void {
    if (isImpaired) this.#impairments.add(impairment);
    else this.#impairments.delete(impairment);
    this.#pushEvent();
  }

  /** The core tells the leader. */
  setDiskLow(isLow: boolean): void {
    if (isLow === this.#isDiskLow) return;
    this.#isDiskLow = isLow;
    this.#pushEvent();
  }

  noteReadBacklog(): void {
    this.#hasReadBacklog = true;
  }

  /** The lateness is judged in `expire`: whatever has arrived meanwhile is handled first. */
  beginTurn(lateMs: number, busyMs: number): void {
    this.#busyMs = busyMs;
    this.#lateMs = Math.max(this.#lateMs, lateMs);
  }

  expire(nowMs: number): void {
    const { applier, limits } = this.#parts;
    const forMs = this.#lateMs;
    const isOverloaded = this.#hasReadBacklog || nowMs - applier.slice.overrunMs < OVERLOAD_MS;
    this.#lateMs = 0;
    this.#hasReadBacklog = false;
    for (const watch of this.#watches) {
      if (this.#busyMs >= SLOW_SHARE * limits[watch.limit]) excuse(watch, this.#busyMs, nowMs);
    }
    this.#busyMs = 0;
    if (!this.#isKnown && nowMs < this.#nextMs && forMs < limits.loopMs) return;
    let isStalled = false;
    for (const watch of this.#watches) {
      this.#look(watch, nowMs);
      isStalled ||= watch.begunMs !== undefined;
    }
    if (forMs >= limits.loopMs) {
      this.#tell({ what: 'loop', forMs, ended: true });
      // The stall is over, but there may be more of them, so the core has to know.
      if (!isOverloaded) this.#tellCore(true);
    }
    this.#tellCore(isStalled);
    this.#warnIfStuck(nowMs);
  }

  /** When the next limit is exceeded, unless the work ends before; Infinity for never. */
  nextExpiry(): number {
    let next = Number.POSITIVE_INFINITY;
    for (const watch of this.#watches) {
      if (watch.begunMs !== undefined || watch.sinceMs() === Number.POSITIVE_INFINITY) continue;
      next = Math.min(next, this.#dueMs(watch));
    }
    this.#nextMs = next;
    return next;
  }

  #dueMs(watch: StallWatch): number {
    const sinceMs = watch.sinceMs();
    if (sinceMs === Number.POSITIVE_INFINITY) return sinceMs;
    return sinceMs + excusedMs(watch) + this.#parts.limits[watch.limit];
  }

  #look(watch: StallWatch, nowMs: number): void {
    const { begunMs, what } = watch;
    const busySinceMs = watch.sinceMs();
    if (begunMs !== undefined && begunMs !== busySinceMs) {
      if (watch.isReported) this.#tell({ what, forMs: nowMs - begunMs, ended: true });
      watch.begunMs = undefined;
      watch.isReported = false;
    }
    if (watch.isReported || nowMs <= busySinceMs || nowMs < this.#dueMs(watch)) return;
    watch.begunMs = busySinceMs;
    if (nowMs < this.#progressMs(watch) + this.#parts.limits[watch.limit]) return;
    watch.isReported = true;
    this.#tell({ what, forMs: nowMs - busySinceMs, ended: false });
  }

  #progressMs({ what }: StallWatch): number {
    return what === 'apply' ? this.#parts.applier.work.restoredMs : Number.NEGATIVE_INFINITY;
  }

  #tell(event: StallEvent): void {
    const { announcer, logger } = this.#parts;
    const name = names[event.what];
    const message = event.ended ? `${name} works again after a stall` : `${name} has stalled`;
    logger.warn({ ...event, ...(event.ended && { recovered: true }) }, message);
    announcer.stall(event);
  }

  #tellCore(stalled: boolean): void {
    if (stalled === this.#isKnown) return;
    this.#isKnown = stalled;
    this.#pushEvent();
  }

  #pushEvent(): void {
    const [any] = this.#impairments;
    const impairment = this.#impairments.has('low-disk') ? 'low-disk' : any;
    const space = this.#isDiskLow && { isDiskLow: true };
    this.#parts.queue.push({ type: 'stall', stalled: this.#isKnown, impairment, ...space });
  }

  #stuckMsAt(nowMs: number): number {
    const times = this.#watches.map((watch) => {
      const limitMs = this.#parts.limits[watch.limit];
      const forMs = nowMs - Math.max(watch.sinceMs(), this.#progressMs(watch));
      return forMs >= Math.max(STUCK_MS, STUCK_LIMITS * limitMs) ? forMs : 0;
    });
    return Math.max(...times);
  }

  #warnIfStuck(nowMs: number): void {
    const forMs = this.#isKnown ? this.#stuckMsAt(nowMs) : 0;
    if (forMs > 0 && !this.#wasStuck) {
      const message =
        'this member is stuck: it has stopped applying entries, so it is not ready, and takes ' +
        'and renews no lease. Check its disk and its state machine';
      this.#parts.logger.warn({ forMs }, message);
    }
    this.#wasStuck = forMs > 0;
  }
}

function excusedMs({ excused, sinceMs }: StallWatch): number {
  return excused !== undefined && excused.sinceMs === sinceMs() ? excused.ms : 0;
}

function excuse(watch: StallWatch, busyMs: number, nowMs: number): void {
  const sinceMs = watch.sinceMs();
  const turns = watch.excused?.sinceMs === sinceMs ? watch.excused.turns + 1 : 1;
  if (sinceMs > nowMs || turns > MAX_EXCUSED_TURNS) return;
  watch.excused = { sinceMs, turns, ms: Math.min(excusedMs(watch) + busyMs, nowMs - sinceMs) };
}
