// Repeats calls that failed, if a repetition can help and does no harm.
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
import { retryDelayMs } from '../../lib/retry-delay.ts';
import type { Policy, PolicyWork } from './policy.ts';
import { noteEmptyBudget, RetryBudget } from './retry-budget.ts';
import { fieldOf, outcomeOf, throwIfAborted } from './waiting.ts';

export interface RetryOptions {
  /** The most attempts, including the first one. Default 3. */
  readonly attempts?: number;
  /**
   * The longest delay after the first failure, in ms. It doubles with each failure, and the real
   * delay is anywhere below it, so that many clients do not come back at once. Default 50.
   */
  readonly baseMs?: number;
  /**
   * No delay is longer, in ms. An error whose `retryAfterMs` is longer is not retried at all.
   * Default 2000.
   */
  readonly maxMs?: number;
  /**
   * Tells which errors are retried. Default: those with `retryable: true`, unless their `outcome`
   * is `'unknown'`. For errors of other packages, and for work that may be done twice, give a
   * function.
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
 * What the next attempt after a failure is.
 * - `retry`: more load on a service that has just failed. It is taken from the budget.
 * - `failover`: it goes to a node that works, and needs no budget.
 * - `reconnect`: a failover after an attempt that has reached no server. It is made at once, and
 *   counts as an attempt only if `attempts` is given.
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

/** Layers that know nothing of each other retry the same calls, so they share this budget. */
const processBudget: RetryBudget = new RetryBudget();

/**
 * Does the work again after a failure. By default, only errors are retried that say `retryable` and
 * whose outcome is not `unknown`, so no command is applied twice.
 *
 * A call rejects with the error of the last attempt. If an earlier attempt may have been applied,
 * it rejects with that one's error. If the budget has prevented a retry, the error's message says
 * so. When `signal` ends the wait for the next attempt, it rejects with ERR_ABORTED, and `cause` is
 * the failure before. Throws ERR_INVALID_OPTION for a wrong option.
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

/** How long to wait after an error; undefined if it is not retried. */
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
  const reason = cause instanceof Error ? cause.message : String(cause);
  const times = failures === 1 ? 'one failure' : `${failures} failures`;
  const message = `retry: the signal was aborted after ${times}: ${reason}`;
  const outcome = outcomeOf(cause);
  return new CoxswainError('ERR_ABORTED', message, {
    cause,
    retryable: true,
    ...(outcome === undefined ? undefined : { outcome }),
  });
}
