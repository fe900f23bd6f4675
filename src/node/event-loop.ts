// Decides when the core takes a step: one turn after another, and one timer. Everything that has
// arrived by the start of a turn is handled in it. `EffectRunner` knows what an effect means.
import type { Cancel, Clock } from '../contracts/index.ts';
import {
  checkState,
  checkStep,
  needsClocks,
  nextDeadline,
  type RaftEvent,
  type RaftState,
  step,
  summarize,
} from '../raft/index.ts';
import type { EffectRunner } from './effect-runner.ts';
import type { EventQueue } from './event-queue.ts';
import type { NextProposals } from './requests/next-proposals.ts';
import type { Reads } from './requests/reads.ts';
import type { Turns } from './turns.ts';

export interface EventLoopParts {
  readonly state: RaftState;
  readonly options: { readonly clock: Clock; readonly checkInvariants: boolean };
  readonly queue: EventQueue;
  readonly proposals: Pick<NextProposals<unknown>, 'take'>;
  readonly reads: Pick<Reads<never, never>, 'take'>;
  readonly runner: Pick<EffectRunner, 'flush' | 'run'>;
  readonly turns: Omit<Turns, 'failAll'>;
  /** Stops this member. */
  readonly failed: (cause: unknown) => void;
}

export class EventLoop {
  readonly #parts: EventLoopParts;
  readonly #state: RaftState;
  readonly #clock: Clock;
  /** When the previous turn ended, and how long it took. */
  #endedMs = Number.NEGATIVE_INFINITY;
  #tookMs = 0;
  #timer: { readonly dueMs: number; readonly cancel: Cancel } | undefined;

  constructor(parts: EventLoopParts) {
    this.#parts = parts;
    this.#state = parts.state;
    this.#clock = parts.options.clock;
    parts.queue.serve(this.#turn.bind(this));
  }

  stop(): void {
    this.#parts.queue.stop();
    this.#timer?.cancel();
  }

  /**
   * What has arrived goes before a deadline that has passed: after a stall the queue may hold the
   * very heartbeat that the deadline waited for.
   */
  #turn(begunMs: number, lateMs: number): void {
    const { failed, proposals, queue, reads, runner, turns } = this.#parts;
    try {
      turns.beginTurn(lateMs, this.#tookMs + Math.min(lateMs, begunMs - this.#endedMs));
      const events = queue.take();
      const wallMs = this.#clock.wallMs();
      // Any step tells the core the time, so a turn with events usually saves this one.
      if (events.length === 0 || needsClocks(this.#state, begunMs, wallMs)) {
        this.#step({ type: 'clocks', wallMs }, begunMs);
      }
      const due = nextDeadline(this.#state) <= begunMs;
      // Nothing has taken time before the first event.
      let eventMs: number | undefined = begunMs;
      for (const event of events) {
        this.#step(event, eventMs);
        eventMs = undefined;
      }
      const proposed = proposals.take();
      if (proposed !== undefined) this.#step(proposed);
      const asked = reads.take();
      if (asked !== undefined) this.#step(asked);
      if (due && nextDeadline(this.#state) <= this.#clock.now()) this.#step({ type: 'timeout' });
      const nowMs = this.#clock.now();
      turns.expire(nowMs);
      // The disk takes longest, so its write begins before anything else is looked at.
      runner.flush();
      turns.endTurn();
      this.#endedMs = this.#clock.now();
      this.#tookMs = this.#endedMs - begunMs;
      this.#arm(nowMs);
    } catch (cause) {
      failed(cause);
    }
  }

  #step(event: RaftEvent, nowMs: number = this.#clock.now()): void {
    const { options, queue, runner, turns } = this.#parts;
    if (queue.isStopped) return;
    const before = options.checkInvariants ? summarize(this.#state) : undefined;
    const effects = step(this.#state, event, nowMs);
    if (before !== undefined) {
      checkState(this.#state);
      checkStep(before, this.#state, effects);
    }
    turns.stepped(event, effects);
    // Before the next step, which reuses the buffer of these effects.
    runner.run(effects, event);
  }

  /** There is one timer. An earlier one may fire in vain: that is cheaper than to move it often. */
  #arm(expiredMs: number): void {
    const { queue, turns } = this.#parts;
    if (queue.isStopped) return;
    const dueMs = Math.min(nextDeadline(this.#state), turns.nextExpiry());
    if (dueMs <= expiredMs) return queue.wake();
    if (dueMs === Number.POSITIVE_INFINITY) return;
    if (this.#timer !== undefined && this.#timer.dueMs <= dueMs) return;
    const now = this.#clock.now();
    if (dueMs <= now) return queue.wake();
    this.#timer?.cancel();
    const cancel = this.#clock.after(dueMs - now, () => {
      this.#timer = undefined;
      queue.schedule(dueMs);
    });
    this.#timer = { dueMs, cancel };
  }
}
