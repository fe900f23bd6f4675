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
import type { Logger } from '../../contracts/index.ts';
import type { EventQueue } from '../event-queue.ts';
import type { Writer } from '../log/writer.ts';
import type { Applier } from '../machine/applier.ts';
import type { Announcer } from '../observe/announcer.ts';
import type { StallEvent } from '../observe/events.ts';
import type { StallLimits } from '../options/options.ts';

export interface StallsParts {
  readonly limits: StallLimits;
  readonly logger: Logger;
  readonly writer: Pick<Writer, 'busySinceMs'>;
  readonly applier: Pick<Applier<never, unknown, never, unknown>, 'lateSinceMs'>;
  readonly announcer: Pick<Announcer, 'stall'>;
  readonly queue: Pick<EventQueue, 'push'>;
}

const names: Readonly<Record<StallEvent['what'], string>> = {
  store: 'the log store',
  apply: 'the state machine',
  loop: 'the event loop',
};

/** One thing that can stall. */
interface StallWatch {
  readonly what: 'store' | 'apply';
  readonly limit: keyof StallLimits;
  /** When the current work began; Infinity while there is none. */
  readonly sinceMs: () => number;
  /** Start of the stall that was reported; undefined while there is none. */
  begunMs: number | undefined;
}

export class Stalls {
  readonly #parts: StallsParts;
  readonly #watches: readonly StallWatch[];
  /** How late the latest turn came since the last check, at most. */
  #lateMs = 0;
  /** The core was told of a stall, and not of its end. */
  #isKnown = false;

  constructor(parts: StallsParts) {
    const { applier, writer } = parts;
    this.#parts = parts;
    this.#watches = [
      {
        what: 'store',
        limit: 'storeMs',
        sinceMs: () => writer.busySinceMs,
        begunMs: undefined,
      },
      {
        what: 'apply',
        limit: 'applyMs',
        sinceMs: () => applier.lateSinceMs,
        begunMs: undefined,
      },
    ];
  }

  /** The lateness is judged in `expire`: whatever has arrived meanwhile is handled first. */
  beginTurn(lateMs: number): void {
    this.#lateMs = Math.max(this.#lateMs, lateMs);
  }

  expire(nowMs: number): void {
    for (const watch of this.#watches) this.#look(watch, nowMs);
    const forMs = this.#lateMs;
    this.#lateMs = 0;
    const isStalled = this.#watches.some(({ begunMs }) => begunMs !== undefined);
    if (forMs >= this.#parts.limits.loopMs) {
      this.#tell({ what: 'loop', forMs, ended: true });
      // The stall is over, but there may be more of them, so the core has to know.
      this.#tellCore(true);
    }
    this.#tellCore(isStalled);
  }

  /** When the next limit is exceeded, unless the work ends before; Infinity for never. */
  nextExpiry(): number {
    const { limits } = this.#parts;
    let next = Number.POSITIVE_INFINITY;
    for (const { begunMs, limit, sinceMs } of this.#watches) {
      if (begunMs === undefined) next = Math.min(next, sinceMs() + limits[limit]);
    }
    return next;
  }

  #look(watch: StallWatch, nowMs: number): void {
    const { begunMs, limit, what } = watch;
    const busySinceMs = watch.sinceMs();
    if (begunMs !== undefined && begunMs !== busySinceMs) {
      watch.begunMs = undefined;
      this.#tell({ what, forMs: nowMs - begunMs, ended: true });
    }
    if (watch.begunMs !== undefined || nowMs < busySinceMs + this.#parts.limits[limit]) return;
    watch.begunMs = busySinceMs;
    this.#tell({ what, forMs: nowMs - busySinceMs, ended: false });
  }

  #tell(event: StallEvent): void {
    const { announcer, logger } = this.#parts;
    const name = names[event.what];
    const message = event.ended ? `${name} works again after a stall` : `${name} has stalled`;
    logger.warn({ ...event }, message);
    announcer.stall(event);
  }

  #tellCore(stalled: boolean): void {
    if (stalled === this.#isKnown) return;
    this.#isKnown = stalled;
    this.#parts.queue.push({ type: 'stall', stalled });
  }
}
