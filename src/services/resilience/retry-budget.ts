// Limits how many calls of a process are retries. During an outage nearly every call fails, and
// with three attempts each, a service that is down would get three times its usual load. When
// several layers retry, their attempts multiply: three layers of three make 27 calls of one.
import type { Clock } from '../../contracts/index.ts';
import { systemClock } from '../../host/index.ts';
import { above, checkOptions, isObject, TIMER_CLOCK } from '../../lib/check-arguments.ts';

/** The options of `RetryBudget`. */
export interface RetryBudgetOptions {
  /** How many retries each call allows, as a fraction. Default 0.1: one retry for ten calls. */
  readonly ratio?: number;
  /** The number of retries a second that are allowed even when there are few calls. Default 1. */
  readonly perSecond?: number;
  /** Default: the system clock. */
  readonly clock?: Pick<Clock, 'now' | 'after'>;
}

/** The maximum number of retries that can be saved up for a burst of failures. */
const MAX_SAVED_RETRIES = 100;
const AT_FIRST = 10;

/** Limits retries to a fraction of all calls. Policies that share a budget share that limit. */
export class RetryBudget {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #perSecond: number;
  readonly #ratio: number;
  #retries = AT_FIRST;
  #sinceMs: number;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: RetryBudgetOptions = {}) {
    const rules = { ratio: above(0, 1), perSecond: above(0, 1000), clock: TIMER_CLOCK };
    checkOptions('RetryBudget', options, rules);
    const { clock = systemClock, perSecond = 1, ratio = 0.1 } = options;
    this.#clock = clock;
    this.#perSecond = perSecond;
    this.#ratio = ratio;
    this.#sinceMs = clock.now();
  }

  /** Counts a call, which earns a fraction of a retry. `retry` calls this automatically. */
  count(): void {
    this.#add(this.#ratio);
  }

  /** Spends one retry. Returns false if none is left. `retry` calls this automatically. */
  spend(): boolean {
    const now = this.#clock.now();
    this.#add(((now - this.#sinceMs) / 1000) * this.#perSecond);
    this.#sinceMs = now;
    if (this.#retries < 1) return false;
    this.#retries -= 1;
    return true;
  }

  #add(retries: number): void {
    this.#retries = Math.min(MAX_SAVED_RETRIES, this.#retries + retries);
  }
}

const NOTE = ' (not retried: the retry budget is used up; see RetryBudget)';

/**
 * Appends to the message of `error` that the budget prevented a retry. The error is not wrapped,
 * because callers distinguish errors by their class and fields.
 */
export function noteEmptyBudget(error: unknown): unknown {
  if (!isObject(error)) return error;
  const { message, stack } = error as Partial<Error>;
  if (typeof message !== 'string' || message.endsWith(NOTE)) return error;
  const noted: object = Object.isExtensible(error) ? error : Object.create(error);
  const set = (name: string, value: string) =>
    Reflect.defineProperty(noted, name, { value, configurable: true, writable: true });
  set('message', message + NOTE);
  // Loggers print the stack, which begins with the message that the error was created with.
  if (typeof stack === 'string' && message !== '') {
    set(
      'stack',
      stack.replace(`: ${message}`, (found) => found + NOTE),
    );
  }
  return noted;
}
