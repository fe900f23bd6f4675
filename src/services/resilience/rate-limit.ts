// Limits the number of calls a second, by the generic cell rate algorithm (ITU-T I.371): each key
// has one number, the time at which its bucket is empty again, and needs no timer.
import type { Clock } from '../../contracts/index.ts';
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
import type { Policy, PolicyWork } from './policy.ts';
import { rejected, throwIfAborted } from './waiting.ts';

export interface RateLimitOptions {
  /** The calls a second that are allowed in the long run. It can be a fraction. */
  readonly perSecond: number;
  /** How many calls may be made at once after a pause. Default: `perSecond`, at least 1. */
  readonly burst?: number;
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
  maxKeys: wholeNumber(2, 1e7),
  name: TEXT,
  clock: TIMER_CLOCK,
};

/** Sums of fractions of a millisecond are not exact. */
const ROUNDING_MS = 1e-3;

/**
 * A policy that refuses calls with ERR_REJECTED when there are too many, and says when to return.
 */
export class RateLimit implements Policy {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #eachMs: number;
  readonly #burstMs: number;
  readonly #maxKeys: number;
  readonly #subject: string;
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
    this.#sinceMs = clock.now();
    this.#subject = name === undefined ? 'the rate limit' : `the rate limit '${name}'`;
  }

  /** All calls that are made without a key share one limit. */
  execute<T>(work: PolicyWork<T>, signal?: AbortSignal): Promise<T> {
    return this.#execute('', work, signal);
  }

  /** The same limit for one key alone, such as a user or an address. */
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
    this.#take(key);
    return work({ signal });
  }

  /** The number of keys that are remembered. */
  get size(): number {
    return this.#fullMs.size + this.#earlier.size;
  }

  #take(key: string): void {
    const now = this.#clock.now();
    this.#forget(now);
    const knownMs = this.#fullMs.get(key) ?? this.#earlier.get(key) ?? 0;
    const fullMs = Math.max(knownMs, now) + this.#eachMs;
    const waitMs = fullMs - now - this.#burstMs;
    if (waitMs > 0) throw rejected(`${this.#subject} is reached`, waitMs);
    this.#fullMs.set(key, fullMs);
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

/** Creates a limit of calls a second. */
export function rateLimit(options: RateLimitOptions): RateLimit {
  return new RateLimit(options);
}
