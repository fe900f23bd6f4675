// A rate limiter that uses the generic cell rate algorithm (GCRA, ITU-T I.371). Each key has one
// number, the time at which its leaky bucket is empty again, and needs a timer only while calls
// wait.
import type { Cancel, Clock } from '../../contracts/index.ts';
import { systemClock } from '../../host/index.ts';
import {
  above,
  checkArgument,
  checkOptions,
  type Rules,
  TEXT,
  TIMER_CLOCK,
  wholeNumber,
} from '../../lib/check-arguments.ts';
import { CallerQueue } from './caller-queue.ts';
import type { Policy, PolicyWork } from './policy.ts';
import { rejected, throwIfAborted } from './waiting.ts';

/** The options of `rateLimit`. */
export interface RateLimitOptions {
  /** The sustained number of calls per second. It can be a fraction. */
  readonly perSecond: number;
  /** How many calls may be made at once after a pause. Default: `perSecond`, at least 1. */
  readonly burst?: number;
  /**
   * The maximum number of calls that wait for their turn, in order, for each key. More are
   * rejected. Default 0.
   */
  readonly queue?: number;
  /**
   * How many keys are remembered. If more are in use, those that were used least recently start
   * again with a full burst. Default 100 000.
   */
  readonly maxKeys?: number;
  /** Named in errors. */
  readonly name?: string;
  /** Default: the system clock. */
  readonly clock?: Pick<Clock, 'now' | 'after'>;
}

const RULES: Rules = {
  perSecond: above(0, 1e6),
  burst: wholeNumber(1, 1e9),
  queue: wholeNumber(0, 1e6),
  maxKeys: wholeNumber(2, 1e7),
  name: TEXT,
  clock: TIMER_CLOCK,
};

/** Sums of fractions of a millisecond are not exact. */
const ROUNDING_MS = 1e-3;

/** The waiting calls of one key. It exists only while there are any. */
interface Queue {
  readonly line: CallerQueue;
  /** When the key has its full burst again. It is kept here, so that `maxKeys` cannot evict it. */
  fullMs: number;
  cancelTimer: Cancel | undefined;
}

/**
 * A policy that makes calls above the rate wait for their turn, or rejects them with ERR_REJECTED
 * and a `retryAfterMs`.
 */
export class RateLimit implements Policy {
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  readonly #eachMs: number;
  readonly #burstMs: number;
  readonly #maxKeys: number;
  readonly #maxWaiting: number;
  readonly #subject: string;
  readonly #queues = new Map<string, Queue>();
  /** When each key will have its full burst again. */
  #fullMs = new Map<string, number>();
  /** The same for keys that were used before `#sinceMs`, unless they have been used since. */
  #earlier = new Map<string, number>();
  #sinceMs: number;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: RateLimitOptions) {
    checkOptions('rateLimit', options, RULES);
    const { clock = systemClock, maxKeys = 100_000, name, perSecond } = options;
    checkArgument('rateLimit: perSecond', perSecond, above(0, 1e6));
    const { burst = Math.max(1, Math.floor(perSecond)) } = options;
    this.#clock = clock;
    this.#eachMs = 1000 / perSecond;
    this.#burstMs = burst * this.#eachMs + ROUNDING_MS;
    this.#maxKeys = maxKeys;
    this.#maxWaiting = options.queue ?? 0;
    this.#sinceMs = clock.now();
    this.#subject = name === undefined ? 'the rate limit' : `the rate limit '${name}'`;
  }

  /** All calls that are made without a key share one limit. */
  execute<T>(work: PolicyWork<T>, signal?: AbortSignal): Promise<T> {
    return this.#execute('', work, signal);
  }

  /** Returns a policy with a separate limit for one key, such as a user or an address. */
  for(key: string): Policy {
    checkArgument('rateLimit.for: key', key, TEXT);
    return { execute: (work, signal) => this.#execute(key, work, signal) };
  }

  async #execute<T>(
    key: string,
    work: PolicyWork<T>,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<T> {
    throwIfAborted('rateLimit', signal);
    const turn = this.#take(key, signal);
    if (turn !== undefined) {
      await turn;
      throwIfAborted('rateLimit', signal);
    }
    return work({ signal });
  }

  /** The number of keys that are remembered. */
  get size(): number {
    return this.#fullMs.size + this.#earlier.size;
  }

  /** Returns undefined if the call may be made now, or else a promise of its turn. */
  #take(key: string, signal: AbortSignal): Promise<void> | undefined {
    const now = this.#clock.now();
    this.#forget(now);
    const queue = this.#queues.get(key);
    const fullMs = queue?.fullMs ?? this.#fullMs.get(key) ?? this.#earlier.get(key) ?? 0;
    const waitMs = this.#waitMs(fullMs, now);
    if (queue === undefined && waitMs <= 0) {
      this.#fullMs.set(key, Math.max(fullMs, now) + this.#eachMs);
      return undefined;
    }
    const waiting = queue?.line.length ?? 0;
    if (waiting >= this.#maxWaiting) {
      const full = waiting === 0 ? '' : `, and its queue of ${waiting} is full`;
      throw rejected(`${this.#subject} is reached${full}`, waitMs);
    }
    const joined = queue ?? { line: new CallerQueue(), fullMs, cancelTimer: undefined };
    const turn = joined.line.wait('rateLimit', signal, () => this.#endIfEmpty(key, joined));
    if (queue === undefined) {
      this.#queues.set(key, joined);
      this.#admitLater(key, joined, now);
    }
    return turn;
  }

  /** Returns how long the next call must wait; 0 or less if it need not. */
  #waitMs(fullMs: number, now: number): number {
    return Math.max(fullMs, now) + this.#eachMs - now - this.#burstMs;
  }

  /** A turn is consumed only on admission, so a caller that leaves the queue delays no other. */
  #admitLater(key: string, queue: Queue, sinceMs: number): void {
    queue.cancelTimer = this.#clock.after(Math.ceil(this.#waitMs(queue.fullMs, sinceMs)), () => {
      const now = this.#clock.now();
      while (queue.line.length > 0 && this.#waitMs(queue.fullMs, now) <= 0) {
        queue.fullMs = Math.max(queue.fullMs, now) + this.#eachMs;
        queue.line.admit();
      }
      if (queue.line.length > 0) this.#admitLater(key, queue, now);
      this.#endIfEmpty(key, queue);
    });
  }

  #endIfEmpty(key: string, queue: Queue): void {
    if (queue.line.length > 0) return;
    queue.cancelTimer?.();
    this.#queues.delete(key);
    this.#forget(this.#clock.now());
    this.#fullMs.set(key, queue.fullMs);
  }

  /** A key that was not used for `#burstMs` has its full burst again, and needs no memory. */
  #forget(now: number): void {
    const isPast = now - this.#sinceMs >= this.#burstMs;
    if (!isPast && this.#fullMs.size * 2 < this.#maxKeys) return;
    this.#earlier = this.#fullMs;
    this.#fullMs = new Map();
    this.#sinceMs = now;
  }
}

/** Creates a policy that limits the number of calls per second. */
export function rateLimit(options: RateLimitOptions): RateLimit {
  return new RateLimit(options);
}
