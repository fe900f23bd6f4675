// How a handler chooses the delay before its next attempt.
import { invalidOption } from '../../../host/index.ts';
import { isObject } from '../../../lib/check-arguments.ts';

/** It is the same in every copy of this library. */
const RETRY_AFTER = Symbol.for('coxswain.retryAfter');
/** A longer delay is probably a date. */
const MAX_DELAY_MS = 365 * 24 * 3_600_000;

/**
 * A handler of `cluster.consume` throws this to choose the delay before its next attempt, as after
 * a response with the status 429. The attempt counts like any other that throws, but
 * `maxRetryDelayMs` does not limit the delay.
 *
 * The constructor throws ERR_INVALID_OPTION unless `delayMs` is from 0 to 365 days. In a handler,
 * that error is logged and leads to the usual delay.
 *
 * @category Defined machines
 */
export class RetryAfterError extends Error {
  override name = 'RetryAfterError';
  readonly delayMs: number;
  /** After the last attempt, `failed` gets it as `error.code`. */
  readonly code: string | number | undefined;

  constructor(
    message: string,
    options: {
      readonly delayMs: number;
      readonly cause?: unknown;
      readonly code?: string | number | undefined;
    },
  ) {
    super(message, options);
    if (!isRetryDelay(options?.delayMs)) {
      const accepted = `a number of ms from 0 to ${MAX_DELAY_MS}, which is 365 days`;
      throw invalidOption('RetryAfterError: delayMs', options?.delayMs, accepted);
    }
    this.delayMs = options.delayMs;
    this.code = options.code;
    Object.defineProperty(this, RETRY_AFTER, { value: options.delayMs });
  }
}

/** Returns undefined unless the error is a `RetryAfterError`. */
export function chosenDelayOf(error: unknown): number | undefined {
  const delayMs = isObject(error) ? Reflect.get(error, RETRY_AFTER) : undefined;
  return isRetryDelay(delayMs) ? delayMs : undefined;
}

export function isRetryDelay(given: unknown): given is number {
  return typeof given === 'number' && given >= 0 && given <= MAX_DELAY_MS;
}
