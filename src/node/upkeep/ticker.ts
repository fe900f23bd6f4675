// Logs a `tick` entry when log time has reached the next deadline of the state machine. There is
// one tick at a time, and a short rest after each, so that deadlines which lie close together share
// an entry. After a burst, there is only one tick in a heartbeat (a token bucket), and a deadline
// that the last tick has left behind waits that long too. So neither a backlog, a steady stream of
// deadlines nor a faulty state machine can crowd out commands.
import type { Clock } from '../../contracts/index.ts';
import type { RaftState } from '../../raft/index.ts';
import { logTimeAt } from '../../raft/index.ts';
import type { EventQueue } from '../event-queue.ts';
import type { Fence } from '../requests/fence.ts';
import type { Proposals } from '../requests/proposals.ts';
import { OwnEntries } from './own-entries.ts';

export interface TickerParts {
  readonly state: RaftState;
  readonly clock: Clock;
  readonly proposals: Proposals;
  readonly fence: Fence;
  readonly queue: Pick<EventQueue, 'wake'>;
}

const NO_BODY = new Uint8Array(0);
const MAX_TICKS_PER_HEARTBEAT = 25;
const MAX_BURST = 50;

export class Ticker {
  readonly #parts: TickerParts;
  /** The deadline in log time, in whole ms like the times of entries; Infinity for none. */
  #dueMs = Number.POSITIVE_INFINITY;
  /** When the last tick was logged, by the monotonic clock and in log time. */
  #last = { atMs: Number.NEGATIVE_INFINITY, timeMs: Number.NEGATIVE_INFINITY };
  /** When the bucket is full again. Each tick adds a heartbeat. */
  #refilledMs = Number.NEGATIVE_INFINITY;
  readonly #ticks: OwnEntries;

  constructor(parts: TickerParts) {
    this.#parts = parts;
    this.#ticks = new OwnEntries('tick', parts.proposals, parts.queue);
  }

  /** The state machine of this leader says when it wants the next tick. */
  due(timeMs: number | undefined): void {
    this.#dueMs = Math.ceil(timeMs ?? Number.POSITIVE_INFINITY);
  }

  /** The next leader logs ticks. One that is in the log already stays there. */
  stepDown(): void {
    this.#dueMs = Number.POSITIVE_INFINITY;
    this.#ticks.stepDown();
  }

  expire(nowMs: number): void {
    if (this.#dueMs === Number.POSITIVE_INFINITY) return;
    const { fence, state } = this.#parts;
    const timeMs = Math.floor(logTimeAt(state, nowMs));
    if (timeMs < this.#dueMs || nowMs < this.#restedMs) return;
    if (this.#ticks.isUnderWay || state.role !== 'leader') return;
    this.#last = { atMs: nowMs, timeMs };
    this.#refilledMs = Math.max(this.#refilledMs, nowMs) + state.options.heartbeatMs;
    // A tick ends leases, which grants their locks to the next waiters.
    if (fence.rule === undefined) this.#ticks.log(NO_BODY);
  }

  nextExpiry(): number {
    const { clock, state } = this.#parts;
    if (this.#dueMs === Number.POSITIVE_INFINITY) return this.#dueMs;
    if (this.#ticks.isUnderWay || state.role !== 'leader') return Number.POSITIVE_INFINITY;
    const nowMs = clock.now();
    const delayMs = Math.max(this.#dueMs - logTimeAt(state, nowMs), 0);
    return Math.max(nowMs + delayMs, this.#restedMs);
  }

  /** When the next tick may be logged, by the monotonic clock. */
  get #restedMs(): number {
    const { heartbeatMs } = this.#parts.state.options;
    const isLeftBehind = this.#dueMs <= this.#last.timeMs;
    const restMs = isLeftBehind ? heartbeatMs : heartbeatMs / MAX_TICKS_PER_HEARTBEAT;
    return Math.max(this.#last.atMs + restMs, this.#refilledMs - MAX_BURST * heartbeatMs);
  }
}
