// Refuses calls to a service that fails most of them, so that callers do not wait for nothing and
// the service can recover. After a while, a few calls find out whether it has.
import type { Clock } from '../../contracts/index.ts';
import { HostEmitter, systemClock } from '../../host/index.ts';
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
import { CallWindow } from './call-window.ts';
import type { Policy, PolicyWork } from './policy.ts';
import { codeOf, fieldOf, isGivenUp, outcomeOf, rejected, throwIfAborted } from './waiting.ts';

export interface CircuitBreakerOptions {
  /** It opens when at least this fraction of the calls fails. Default 0.5. */
  readonly failureRatio?: number;
  /** The fewest calls within `windowMs` after which it can open. Default 20. */
  readonly minCalls?: number;
  /** How long a call counts, in ms. Default 10 000. */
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
   * Tells which errors speak against the service. Default: all of them, except those with which a
   * healthy service refuses a call: `not-applied`, and not `retryable`.
   */
  readonly isFailure?: (error: unknown) => boolean;
  /** Named in errors. */
  readonly name?: string;
  /** Default: the system clock. */
  readonly clock?: Pick<Clock, 'now' | 'after'>;
}

/** `closed`: calls are made. `open`: they are refused. `halfOpen`: a few are made, as a test. */
export type CircuitState = 'closed' | 'open' | 'halfOpen';

export interface CircuitEvents {
  state: (change: { readonly from: CircuitState; readonly to: CircuitState }) => void;
}

/**
 * From one change of the state to the next. The result of a call counts only in the period in which
 * the call began: late failures of an outage must not end the test that comes after it.
 */
interface Period {
  readonly state: CircuitState;
  readonly openMs: number;
  /** Open: when probes are let through. Half open: when probes without a result are given up. */
  readonly untilMs: number;
  readonly window: CallWindow;
  /** Half open: how many more calls may be made, and how many have to succeed. */
  places: number;
  needed: number;
}

type Verdict = 'success' | 'failure' | 'nothing';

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

/** A policy that refuses calls with ERR_REJECTED while most of them fail. */
export class CircuitBreaker extends HostEmitter<CircuitEvents> implements Policy {
  readonly #options: Required<CircuitBreakerOptions>;
  #period: Period;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: CircuitBreakerOptions = {}) {
    super();
    checkOptions('circuitBreaker', options, RULES);
    const { clock = systemClock, failureRatio = 0.5, isFailure = speaksAgainst } = options;
    const { maxOpenMs = 60_000, minCalls = 20, name = '', openMs = 5000 } = options;
    const { probes = 3, windowMs = 10_000 } = options;
    this.#options = {
      ...{ clock, failureRatio, isFailure, minCalls, name, openMs, probes, windowMs },
      maxOpenMs: Math.max(openMs, maxOpenMs),
    };
    this.#period = this.#begin('closed', openMs);
  }

  get state(): CircuitState {
    return this.#period.state;
  }

  async execute<T>(
    work: PolicyWork<T>,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<T> {
    throwIfAborted('circuitBreaker', signal);
    const period = this.#admit();
    let verdict: Verdict = 'success';
    try {
      return await work({ signal });
    } catch (error) {
      verdict = this.#judge(error, signal);
      throw error;
    } finally {
      this.#settle(period, verdict);
    }
  }

  /** Returns the period in which a call begins, or throws ERR_REJECTED. */
  #admit(): Period {
    const period = this.#period;
    if (period.state === 'closed') return period;
    if (this.#options.clock.now() >= period.untilMs) this.#change('halfOpen', period.openMs);
    else if (period.state === 'open') throw this.#refusal(period.untilMs);
    if (this.#period.places === 0) throw this.#refusal();
    this.#period.places -= 1;
    return this.#period;
  }

  #judge(error: unknown, signal: AbortSignal): Verdict {
    // Neither a caller that gave up nor a policy that refused the call has asked the service.
    if (isGivenUp(signal) || codeOf(error) === 'ERR_REJECTED') return 'nothing';
    return this.#options.isFailure(error) ? 'failure' : 'success';
  }

  #settle(period: Period, verdict: Verdict): void {
    if (period !== this.#period) return;
    if (period.state === 'closed') return this.#count(period, verdict);
    if (verdict === 'nothing') period.places += 1;
    else if (verdict === 'failure') {
      this.#change('open', Math.min(period.openMs * 2, this.#options.maxOpenMs));
    } else {
      period.needed -= 1;
      if (period.needed === 0) this.#change('closed', this.#options.openMs);
    }
  }

  #count({ openMs, window }: Period, verdict: Verdict): void {
    if (verdict === 'nothing') return;
    const { clock, failureRatio, minCalls } = this.#options;
    window.add(clock.now(), verdict === 'failure');
    if (verdict === 'success') return;
    const { calls, failures } = window.totals();
    if (calls >= minCalls && failures >= failureRatio * calls) this.#change('open', openMs);
  }

  #change(to: CircuitState, openMs: number): void {
    const from = this.#period.state;
    this.#period = this.#begin(to, openMs);
    if (from !== to) this.emit('state', { from, to });
  }

  #begin(state: CircuitState, openMs: number): Period {
    const { clock, probes, windowMs } = this.#options;
    const untilMs = clock.now() + openMs;
    const window = new CallWindow(windowMs);
    return { state, openMs, untilMs, window, places: probes, needed: probes };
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

function speaksAgainst(error: unknown): boolean {
  return outcomeOf(error) !== 'not-applied' || fieldOf(error, 'retryable') === true;
}
