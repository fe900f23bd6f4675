// A bulkhead: limits the number of calls in flight. Otherwise a slow service would accumulate all
// calls of a process, with their memory and their sockets.
import type { Clock } from '../../contracts/index.ts';
import { systemClock } from '../../host/index.ts';
import {
  BOOLEAN,
  checkArgument,
  checkOptions,
  type Rules,
  TEXT,
  TIMER_CLOCK,
  wholeNumber,
} from '../../lib/check-arguments.ts';
import { type AdaptiveState, adapt } from './adaptive-limit.ts';
import { CallerQueue } from './caller-queue.ts';
import type { Policy, PolicyWork } from './policy.ts';
import { isGivenUp, rejected, throwIfAborted } from './waiting.ts';

/** The options of `concurrencyLimit`. */
export interface ConcurrencyLimitOptions {
  /** The maximum number of calls in flight. */
  readonly max: number;
  /** The maximum number of calls that wait for a slot, in order. More are rejected. Default 0. */
  readonly queue?: number;
  /**
   * If true, the limit moves between `min` and `max`. It falls when calls take longer than usual,
   * and rises while at least half of it is used. About once a minute, it briefly drops to a quarter
   * to measure the baseline latency. Default false.
   */
  readonly adaptive?: boolean;
  /** The minimum and initial value of an adaptive limit. Default 1. */
  readonly min?: number;
  /** Named in errors. */
  readonly name?: string;
  /** Default: the system clock. */
  readonly clock?: Pick<Clock, 'now' | 'after'>;
}

const RULES: Rules = {
  max: wholeNumber(1, 1e6),
  queue: wholeNumber(0, 1e6),
  adaptive: BOOLEAN,
  min: wholeNumber(1, 1e6),
  name: TEXT,
  clock: TIMER_CLOCK,
};

/** The minimum number of calls in a sample, and its minimum duration. */
const SAMPLE_CALLS = 10;
const SAMPLE_MS = 100;

interface Sampling {
  readonly sinceMs: number;
  calls: number;
  totalMs: number;
  inFlight: number;
}

/** A policy that makes calls wait for a free slot, or rejects them with ERR_REJECTED. */
export class ConcurrencyLimit implements Policy {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #queue: number;
  readonly #range: { readonly min: number; readonly max: number };
  readonly #subject: string;
  readonly #waiting = new CallerQueue();
  #active = 0;
  #adaptive: AdaptiveState;
  #sampling: Sampling;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: ConcurrencyLimitOptions) {
    checkOptions('concurrencyLimit', options, RULES);
    const { adaptive = false, clock = systemClock, max, min = 1, name, queue = 0 } = options;
    checkArgument('concurrencyLimit: max', max, wholeNumber(adaptive ? min : 1, 1e6));
    this.#clock = clock;
    this.#queue = queue;
    this.#range = { min: adaptive ? min : max, max };
    this.#subject =
      name === undefined ? 'the concurrency limit' : `the concurrency limit '${name}'`;
    this.#adaptive = { limit: this.#range.min, usualMs: undefined, age: 0 };
    this.#sampling = this.#sample();
  }

  /** The current limit. */
  get limit(): number {
    return Math.floor(this.#adaptive.limit);
  }

  /** The number of calls in flight, and of calls that wait for a slot. */
  get load(): { readonly active: number; readonly waiting: number } {
    return { active: this.#active, waiting: this.#waiting.length };
  }

  async execute<T>(
    work: PolicyWork<T>,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<T> {
    throwIfAborted('concurrencyLimit', signal);
    if (this.#active < this.limit) this.#active += 1;
    else await this.#waitForSlot(signal);
    const inFlight = this.#active;
    let sinceMs: number | undefined;
    let isSample = false;
    try {
      // The signal may have been aborted after this call got its slot.
      throwIfAborted('concurrencyLimit', signal);
      sinceMs = this.#clock.now();
      const result = await work({ signal });
      isSample = true;
      return result;
    } catch (error) {
      // Failures are often quick, and would make the service look fast. Timeouts do count.
      isSample = signal.aborted && !isGivenUp(signal);
      throw error;
    } finally {
      this.#active -= 1;
      if (isSample && sinceMs !== undefined) this.#measure(this.#clock.now() - sinceMs, inFlight);
      this.#admit();
    }
  }

  /** Waits for a slot, which `#admit` has then already counted as occupied. */
  #waitForSlot(signal: AbortSignal): Promise<void> {
    if (this.#waiting.length >= this.#queue) {
      throw rejected(`${this.#subject} is reached: ${this.#active} calls are in flight`);
    }
    return this.#waiting.wait('concurrencyLimit', signal);
  }

  #admit(): void {
    while (this.#waiting.length > 0 && this.#active < this.limit) {
      this.#active += 1;
      this.#waiting.admit();
    }
  }

  #measure(ms: number, inFlight: number): void {
    if (this.#range.min === this.#range.max) return;
    const sampling = this.#sampling;
    sampling.calls += 1;
    sampling.totalMs += ms;
    sampling.inFlight = Math.max(sampling.inFlight, inFlight);
    const isOver = this.#clock.now() - sampling.sinceMs >= SAMPLE_MS;
    if (sampling.calls < SAMPLE_CALLS || !isOver) return;
    const sample = { meanMs: sampling.totalMs / sampling.calls, inFlight: sampling.inFlight };
    this.#adaptive = adapt(this.#adaptive, sample, this.#range);
    this.#sampling = this.#sample();
  }

  #sample(): Sampling {
    return { sinceMs: this.#clock.now(), calls: 0, totalMs: 0, inFlight: 0 };
  }
}

/** Creates a policy that limits the number of calls in flight (a bulkhead). */
export function concurrencyLimit(options: ConcurrencyLimitOptions): ConcurrencyLimit {
  return new ConcurrencyLimit(options);
}
