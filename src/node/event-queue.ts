// What waits for the next turn of the event loop: events for the core, in the order in which they
// came, and the request for a turn. Every part of a member may add to it, so it knows none of them.
import type { Clock } from '../contracts/index.ts';
import type { RaftEvent } from '../raft/index.ts';

export type TakeTurn = (nowMs: number, lateMs: number) => void;

export class EventQueue {
  /** Only `stop` sets it. */
  isStopped = false;
  readonly #clock: Pick<Clock, 'now' | 'soon'>;
  /** `EventLoop.#turn`. The loop is made last, when everything that it calls exists. */
  #takeTurn: TakeTurn = () => undefined;
  #events: RaftEvent[] = [];
  #isScheduled = false;
  /** When the next turn was asked for, or its timer was due; Infinity while none is wanted. */
  #wantedMs = Number.POSITIVE_INFINITY;

  constructor(clock: Pick<Clock, 'now' | 'soon'>) {
    this.#clock = clock;
  }

  /** The core is handed `event` in the next turn. */
  push(event: RaftEvent): void {
    this.#events.push(event);
    this.wake();
  }

  /** Asks for a turn soon. Whatever arrives until then is handled in the same turn. */
  wake(): void {
    if (!this.#isScheduled) this.schedule(this.#clock.now());
  }

  /** Asks for a turn that has been due since `wantedMs`. */
  schedule(wantedMs: number): void {
    this.#wantedMs = Math.min(this.#wantedMs, wantedMs);
    if (this.#isScheduled || this.isStopped) return;
    this.#isScheduled = true;
    this.#clock.soon(this.#begin);
  }

  /** `takeTurn` is called for each turn from now on. */
  serve(takeTurn: TakeTurn): void {
    this.#takeTurn = takeTurn;
  }

  /** Removes and returns all events. */
  take(): readonly RaftEvent[] {
    const events = this.#events;
    this.#events = [];
    return events;
  }

  /** There will be no further turn. */
  stop(): void {
    this.isStopped = true;
    this.#events = [];
  }

  readonly #begin = (): void => {
    this.#isScheduled = false;
    if (this.isStopped) return;
    const nowMs = this.#clock.now();
    const lateMs = nowMs - this.#wantedMs;
    this.#wantedMs = Number.POSITIVE_INFINITY;
    this.#takeTurn(nowMs, lateMs);
  };
}
