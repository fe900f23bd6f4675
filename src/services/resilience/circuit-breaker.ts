// A circuit breaker: rejects calls to a service that fails most of them, so that callers fail fast
// and the service can recover. After a while, a few probe calls test whether it has.
import type { Cancel, Clock } from '../../contracts/index.ts';
import { backgroundClock, HostEmitter, TimeWindow } from '../../host/index.ts';
import {
  above,
  checkOptions,
  FUNCTION,
  MILLISECONDS,
  type Rules,
  TEXT,
  TIMER_CLOCK,
  wholeNumber,
} from '../../lib/check-arguments.ts';
import type { Policy, PolicyWork } from './policy.ts';
import { codeOf, fieldOf, isGivenUp, outcomeOf, rejected, throwIfAborted } from './waiting.ts';

/** The options of `circuitBreaker`. */
export interface CircuitBreakerOptions {
  /** It opens when at least this fraction of the calls fails. Default 0.5. */
  readonly failureRatio?: number;
  /** The minimum number of calls within `windowMs` before it can open. Default 20. */
  readonly minCalls?: number;
  /** The length of the sliding window, in ms. Default 10 000. */
  readonly windowMs?: number;
  /**
   * How long it stays open before it lets calls through again, in ms. That time doubles each time
   * the service turns out to be still down. Default 5000.
   */
  readonly openMs?: number;
  /** The longest time for which it stays open, in ms. Default 60 000. */
  readonly maxOpenMs?: number;
  /** The number of test calls that must succeed before it closes. Default 3. */
  readonly probes?: number;
  /**
   * Decides which errors count against the service. Default: all, except those with which a healthy
   * service refuses a call: `not-applied`, and not `retryable`.
   */
  readonly isFailure?: (error: unknown) => boolean;
  /** Named in errors. */
  readonly name?: string;
  /** Default: the system clock. */
  readonly clock?: Pick<Clock, 'now' | 'after'>;
}

/** `closed`: calls pass. `open`: they are rejected. `halfOpen`: a few pass, as probes. */
export type CircuitState = 'closed' | 'open' | 'halfOpen';

/** The events of a `CircuitBreaker`. */
export interface CircuitEvents {
  /** The state has changed. */
  state: (change: { readonly from: CircuitState; readonly to: CircuitState }) => void;
}

/**
 * The time between two state changes. A result counts only in the period in which its call started:
 * late failures from an outage must not fail the probing that follows it.
 */
interface Period {
  readonly state: CircuitState;
  readonly openMs: number;
  /** Open: when probes are let through. Half open: when slow probes lose their slots. */
  untilMs: number;
  readonly window: TimeWindow<{ calls: number; failures: number }>;
  /** Half open: how many more probes have to succeed, however long they take or lie apart. */
  needed: number;
  /** Half open: the probes in flight that occupy a slot. There are `needed` slots. */
  readonly probes: Set<symbol>;
}

type CallVerdict = 'success' | 'failure' | 'nothing';

const RULES: Rules = {
  failureRatio: above(0, 1),
  minCalls: wholeNumber(1),
  windowMs: MILLISECONDS,
  openMs: MILLISECONDS,
  maxOpenMs: MILLISECONDS,
  probes: wholeNumber(1),
  isFailure: FUNCTION,
  name: TEXT,
  clock: TIMER_CLOCK,
};

/** A policy that rejects calls with ERR_REJECTED while most of them fail. */
export class CircuitBreaker extends HostEmitter<CircuitEvents> implements Policy {
  readonly #options: Required<CircuitBreakerOptions>;
  #period: Period;
  #cancelTimer: Cancel | undefined;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: CircuitBreakerOptions = {}) {
    super();
    checkOptions('circuitBreaker', options, RULES);
    const { clock = backgroundClock, failureRatio = 0.5, isFailure = countsAsFailure } = options;
    const { maxOpenMs = 60_000, minCalls = 20, name = '', openMs = 5000 } = options;
    const { probes = 3, windowMs = 10_000 } = options;
    this.#options = {
      clock,
      failureRatio,
      isFailure,
      minCalls,
      name,
      openMs,
      probes,
      windowMs,
      maxOpenMs: Math.max(openMs, maxOpenMs),
    };
    this.#period = this.#begin('closed', openMs);
  }

  /** An open breaker becomes `halfOpen` when its time is over, whether or not it is called. */
  get state(): CircuitState {
    return this.#current().state;
  }

  async execute<T>(
    work: PolicyWork<T>,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<T> {
    throwIfAborted('circuitBreaker', signal);
    const period = this.#current();
    const probe = period.state === 'closed' ? undefined : this.#admit(period);
    let verdict: CallVerdict = 'success';
    try {
      return await work({ signal });
    } catch (error) {
      // This verdict stands if `isFailure` throws.
      verdict = 'failure';
      verdict = this.#judge(error, signal);
      throw error;
    } finally {
      if (probe !== undefined) period.probes.delete(probe);
      this.#settle(period, verdict);
    }
  }

  /** Returns the current period. The timer that ends an open period may be late. */
  #current(): Period {
    const { openMs, state, untilMs } = this.#period;
    if (state === 'open' && this.#options.clock.now() >= untilMs) this.#change('halfOpen', openMs);
    return this.#period;
  }

  /**
   * Reserves a slot for a probe, or throws ERR_REJECTED. Probes that hang must not block all
   * others, so they lose their slots after `openMs`. Their results still count: they may be slow.
   */
  #admit(period: Period): symbol {
    if (period.state === 'open') throw this.#refusal(period.untilMs);
    const now = this.#options.clock.now();
    if (now >= period.untilMs) period.probes.clear();
    if (period.probes.size >= period.needed) throw this.#refusal();
    const probe = Symbol('probe');
    period.probes.add(probe);
    period.untilMs = now + period.openMs;
    return probe;
  }

  #judge(error: unknown, signal: AbortSignal): CallVerdict {
    // A cancelled call, or one that an inner policy rejected, says nothing about the service.
    if (isGivenUp(signal) || codeOf(error) === 'ERR_REJECTED') return 'nothing';
    return this.#options.isFailure(error) ? 'failure' : 'success';
  }

  #settle(period: Period, verdict: CallVerdict): void {
    if (period !== this.#period || verdict === 'nothing') return;
    if (period.state === 'closed') return this.#count(period, verdict);
    if (verdict === 'failure') {
      this.#change('open', Math.min(period.openMs * 2, this.#options.maxOpenMs));
    } else {
      period.needed -= 1;
      if (period.needed === 0) this.#change('closed', this.#options.openMs);
    }
  }

  #count({ openMs, window }: Period, verdict: CallVerdict): void {
    const { clock, failureRatio, minCalls } = this.#options;
    const now = clock.now();
    const part = window.current(now);
    part.calls += 1;
    if (verdict === 'success') return;
    part.failures += 1;
    const parts = window.parts(now);
    const calls = parts.reduce((sum, each) => sum + each.calls, 0);
    const failures = parts.reduce((sum, each) => sum + each.failures, 0);
    if (calls >= minCalls && failures >= failureRatio * calls) this.#change('open', openMs);
  }

  #change(to: CircuitState, openMs: number): void {
    const from = this.#period.state;
    this.#period = this.#begin(to, openMs);
    this.#cancelTimer?.();
    // Without the timer, a host that waits for the event before it calls again would wait for ever.
    const endOpen = () => this.#change('halfOpen', openMs);
    this.#cancelTimer = to === 'open' ? this.#options.clock.after(openMs, endOpen) : undefined;
    this.emit('state', { from, to });
  }

  #begin(state: CircuitState, openMs: number): Period {
    const { clock, probes, windowMs } = this.#options;
    const untilMs = clock.now() + openMs;
    const window = new TimeWindow(windowMs, () => ({ calls: 0, failures: 0 }));
    return { state, openMs, untilMs, window, needed: probes, probes: new Set() };
  }

  #refusal(untilMs?: number): Error {
    const { clock, name } = this.#options;
    const subject = name === '' ? 'the circuit breaker' : `the circuit breaker '${name}'`;
    return untilMs === undefined
      ? rejected(`${subject} is testing the service with other calls`)
      : rejected(`${subject} is open: most calls have failed`, untilMs - clock.now());
  }
}

/** Creates a circuit breaker. Use one for each service that can fail on its own. */
export function circuitBreaker(options: CircuitBreakerOptions = {}): CircuitBreaker {
  return new CircuitBreaker(options);
}

function countsAsFailure(error: unknown): boolean {
  return outcomeOf(error) !== 'not-applied' || fieldOf(error, 'retryable') === true;
}
