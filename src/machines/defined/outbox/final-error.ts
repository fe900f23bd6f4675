// How a handler says that another attempt cannot succeed.
import { isObject } from '../../../lib/check-arguments.ts';

/** It is the same in every copy of this library. */
const FINAL = Symbol.for('coxswain.final');

/**
 * A handler of `cluster.consume` throws this if another attempt cannot succeed, as for a card that
 * was declined. The message then fails at once.
 *
 * @category Defined machines
 */
export class FinalError extends Error {
  override name = 'FinalError';
  /** `failed` gets it as `error.code`. */
  readonly code: string | number | undefined;

  constructor(
    message?: string,
    options: { readonly cause?: unknown; readonly code?: string | number | undefined } = {},
  ) {
    super(message, options);
    this.code = options.code;
    Object.defineProperty(this, FINAL, { value: true });
  }
}

export function isFinal(error: unknown): boolean {
  return isObject(error) && FINAL in error;
}
