// How a handler says that another attempt cannot succeed.
import { isNativeError } from 'node:util/types';

/** It is the same in every copy of this library. */
const FINAL = Symbol.for('coxswain.final');

/**
 * A handler of `cluster.consume` throws this if another attempt cannot succeed, as for a card that
 * was declined. The message then fails at once. A timer that throws it leaves no dead letter.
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
  // A timer may throw a view of the state, which must not be read after its step.
  return isNativeError(error) && FINAL in error;
}
