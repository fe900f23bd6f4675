// Entries carry log time, which need not be the time of day. Where the two differ, the leader logs
// what its wall clock says, in a `version` entry ahead of the commands that need it. While all wall
// clocks are right there is no such entry. The next leader begins log time with the same offset, so
// a clock step is logged even if no command follows.
import type { Clock } from '../../contracts/index.ts';
import { encodeVersion } from '../../formats/index.ts';
import type { RaftState } from '../../raft/index.ts';
import type { EventQueue } from '../event-queue.ts';
import { type AppliedPoint, FEATURES } from '../machine/applied-point.ts';
import { OwnTicket } from '../requests/own-ticket.ts';
import type { Proposals } from '../requests/proposals.ts';
import type { Upgrades } from './upgrades.ts';
import { TOLERANCE_MS, type WallOffset } from './wall-offset.ts';

export interface TimeOfDayParts {
  readonly state: RaftState;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly proposals: Proposals;
  readonly applied: Pick<AppliedPoint, 'index' | 'loggedAheadMs'>;
  readonly queue: Pick<EventQueue, 'push'>;
  readonly offset: WallOffset;
  readonly upgrades: Pick<Upgrades, 'inLog'>;
}

/** An entry with the time of day, and how far that was ahead of log time. */
interface ClockEntry {
  readonly ticket: OwnTicket;
  readonly aheadMs: number;
  readonly originMs: number;
}

/** How far the wall clock is ahead of log time, and what the log says about that. */
interface KnownOffsets {
  /** The latest entry of this term. */
  readonly told: Omit<ClockEntry, 'ticket'> | undefined;
  /** The offset with which the next leader would begin. */
  readonly inheritedMs: number;
  readonly lastAheadMs: number;
  readonly originMs: number;
}

/** An idle leader logs the gradual shrinking of the offset only in steps of this size. */
const IDLE_TOLERANCE_MS = 60_000;

export class TimeOfDay {
  readonly #parts: TimeOfDayParts;
  /** The last entry at the start, whose offset the core has been given. */
  readonly #startIndex: number;
  /** The latest such entry in the log. */
  #told: ClockEntry | undefined;
  /** One that waits to enter the log. */
  #next: ClockEntry | undefined;

  constructor(parts: TimeOfDayParts) {
    this.#parts = parts;
    this.#startIndex = parts.state.log.last;
  }

  /** Tells the core the offset at the last applied entry, once the replay of the log is over. */
  advanced(): void {
    const { applied, queue, state } = this.#parts;
    const { index, loggedAheadMs: aheadMs } = applied;
    if (aheadMs === undefined || aheadMs === (state.loggedAheadMs ?? 0)) return;
    // Entries from before the start may have been replaced by fewer.
    if (index < Math.min(this.#startIndex, state.log.last)) return;
    queue.push({ type: 'clocks', wallMs: 0, loggedAheadMs: aheadMs });
  }

  /** Called just before the leader appends the proposals that wait. */
  logIfOutdated(): void {
    this.#settlePending();
    const { clock, offset, proposals, state, upgrades } = this.#parts;
    // Each leader begins log time with its own clock, so an entry counts for its own term only.
    const told = this.#told?.ticket.term === state.term ? this.#told : undefined;
    // Until this term has a second entry, the next leader would begin with the earlier offset.
    const inheritedMs = told?.aheadMs ?? state.loggedAheadMs ?? 0;
    const { lastAheadMs, originMs } = offset;
    const need = needOfEntry(
      { told, inheritedMs, lastAheadMs, originMs },
      proposals.queued().length === 0,
    );
    const isDue =
      need === 'now' ||
      this.#isCatchingUp() ||
      (need === 'if it differs' && offset.differsFrom(told?.aheadMs ?? 0));
    if (!isDue) return;
    const wallMs = Math.floor(clock.wallMs());
    const { machineVersion } = upgrades.inLog;
    const body = encodeVersion({ features: FEATURES, machineVersion, wallMs });
    const ticket = new OwnTicket('version', body, (settled) => proposals.settled(settled));
    this.#next = { ticket, aheadMs: offset.aheadMs, originMs: offset.originMs };
    proposals.enqueueFirst(ticket);
  }

  /** After a restart, a late clock that has passed the last entry would seem to be corrected. */
  #isCatchingUp(): boolean {
    const { clock, offset, state } = this.#parts;
    const halfGapMs = -offset.lastAheadMs / 2;
    const isLate = halfGapMs > Math.max(IDLE_TOLERANCE_MS, state.options.maxClockOffsetMs);
    return isLate && clock.wallMs() > state.log.lastTimeMs - halfGapMs;
  }

  stepDown(): void {
    this.#settlePending();
  }

  /** An entry that has not entered the log by now is out of date. */
  #settlePending(): void {
    if (this.#next?.ticket.place === 'queued') this.#next.ticket.fail();
    else this.#told = this.#next ?? this.#told;
    this.#next = undefined;
  }
}

/** `if it differs`: only if a fresh reading of the clock differs from what the log says. */
function needOfEntry(
  { inheritedMs, lastAheadMs, originMs, told }: KnownOffsets,
  isIdle: boolean,
): 'now' | 'if it differs' | 'none' {
  const toleranceMs = told === undefined ? TOLERANCE_MS : IDLE_TOLERANCE_MS;
  const wasSet = told !== undefined && Math.abs(originMs - told.originMs) > TOLERANCE_MS;
  if (wasSet || Math.abs(lastAheadMs - inheritedMs) > toleranceMs) return 'now';
  const isClose = Math.abs(lastAheadMs - (told?.aheadMs ?? 0)) <= toleranceMs;
  return isIdle && isClose ? 'none' : 'if it differs';
}
