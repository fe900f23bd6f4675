// Retries failed calls with exponential backoff and jitter, if a retry can help and is safe.
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { pause, systemClock } from '../../host/index.ts';
import {
  checkOptions,
  FUNCTION,
  MILLISECONDS,
  type Rules,
  TIMER_CLOCK,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import type { Policy, PolicyWork } from './policy.ts';
import { noteEmptyBudget, RetryBudget } from './retry-budget.ts';
import { fieldOf, outcomeOf, throwIfAborted } from './waiting.ts';

/** The options of `retry`. */
export interface RetryOptions {
  /** The maximum number of attempts, including the first. Default 3. */
  readonly attempts?: number;
  /**
   * The maximum delay after the first failure, in ms. It doubles with each failure. The actual
   * delay is random below it (full jitter), so that clients do not retry in step. Default 50.
   */
  readonly baseMs?: number;
  /**
   * The maximum delay, in ms. An error with a longer `retryAfterMs` is not retried at all. Default
   * 2000.
   */
  readonly maxMs?: number;
  /**
   * Decides which errors are retried. Default: those with `retryable: true`, unless their `outcome`
   * is `'unknown'`. Pass a function for errors from other packages, and for idempotent work.
   */
  readonly retryIf?: (error: unknown) => boolean;
  /** Limits the retries. Default: one budget for the whole process. */
  readonly budget?: Pick<RetryBudget, 'count' | 'spend'>;
  /** Returns a number from 0 to 1. Default: `Math.random`. */
  readonly random?: () => number;
  /** Default: the system clock. */
  readonly clock?: Pick<Clock, 'now' | 'after'>;
}

/**
 * The kind of attempt that follows a failure.
 * - `retry`: adds load to a service that has just failed, so it is charged to the budget.
 * - `failover`: goes to a node that works, and needs no budget.
 * - `reconnect`: a failover after an attempt that reached no server. It is made at once, and counts
 *   as an attempt only if `attempts` is set.
 */
export type NextAttempt = 'retry' | 'failover' | 'reconnect';

const MAX_ATTEMPTS = 100;

const RULES: Rules = {
  attempts: wholeNumber(1, MAX_ATTEMPTS),
  baseMs: MILLISECONDS,
  maxMs: MILLISECONDS,
  retryIf: FUNCTION,
  budget: withMethods('count', 'spend'),
  random: FUNCTION,
  clock: TIMER_CLOCK,
};

/** Independent layers may retry the same calls, so they share this budget. */
const processBudget: RetryBudget = new RetryBudget();

/**
 * Creates a policy that retries failed work with backoff. By default, it retries only errors that
 * are `retryable` and whose outcome is not `unknown`, so no command is applied twice.
 *
 * A call rejects with the error of the last attempt, or with that of an earlier attempt that may
 * have been applied. If the budget has prevented a retry, the error's message says so. If `signal`
 * aborts the backoff, it rejects with ERR_ABORTED, and `cause` is the last failure. Throws
 * ERR_INVALID_OPTION for an invalid option.
 */
export function retry(options: RetryOptions = {}): Policy {
  return retryOrFailOver(options, () => 'retry');
}

/** `retry` for a caller that has several nodes, and knows where the next attempt would go. */
export function retryOrFailOver(
  options: RetryOptions,
  nextAfter: (error: unknown) => NextAttempt,
): Policy {
  checkOptions('retry', options, RULES);
  const { attempts, budget = processBudget, clock = systemClock } = options;
  const delayMs = delays(options);
  const run = async <T>(work: PolicyWork<T>, signal: AbortSignal): Promise<T> => {
    throwIfAborted('retry', signal);
    budget.count();
    let unclear: unknown;
    for (let attempt = 1, failures = 0; ; attempt++) {
      try {
        return await work({ signal });
      } catch (error) {
        if (outcomeOf(error) === 'unknown') unclear ??= error;
        const reported = unclear ?? error;
        const next = nextAfter(error);
        if (next !== 'reconnect') failures += 1;
        const counted = attempts === undefined && next !== 'retry' ? failures : attempt;
        const isLast = counted >= (attempts ?? 3) || attempt >= MAX_ATTEMPTS;
        const ms = signal.aborted || isLast ? undefined : delayMs(error, failures);
        if (ms === undefined) throw reported;
        if (next === 'retry' && !budget.spend()) throw noteEmptyBudget(reported);
        if (next !== 'reconnect') await pause(clock, ms, signal);
        if (signal.aborted) throw gaveUp(attempt, reported);
      }
    }
  };
  return { execute: (work, signal = new AbortController().signal) => run(work, signal) };
}

/** Returns a function that gives the backoff after an error, or undefined for no retry. */
function delays(options: RetryOptions): (error: unknown, failures: number) => number | undefined {
  const { baseMs = 50, maxMs = 2000, random = Math.random, retryIf = isRetryable } = options;
  const range = { firstMs: baseMs, maxMs };
  return (error, failures) => {
    const minMs = retryAfterOf(error);
    if (minMs > maxMs || !retryIf(error)) return undefined;
    return minMs + retryDelayMs(failures, range, random());
  };
}

function isRetryable(error: unknown): boolean {
  return fieldOf(error, 'retryable') === true && outcomeOf(error) !== 'unknown';
}

function retryAfterOf(error: unknown): number {
  const ms = fieldOf(error, 'retryAfterMs');
  return typeof ms === 'number' && ms > 0 ? ms : 0;
}

function gaveUp(failures: number, cause: unknown): CoxswainError {
  const reason = messageOf(cause);
  const times = failures === 1 ? 'one failure' : `${failures} failures`;
  const message = `retry: the signal was aborted after ${times}: ${reason}`;
  const outcome = outcomeOf(cause);
  return new CoxswainError('ERR_ABORTED', message, {
    cause,
    retryable: true,
    ...(outcome === undefined ? undefined : { outcome }),
  });
}
