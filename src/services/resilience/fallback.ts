// A policy that returns a substitute result when the work fails.
import { BOOLEAN, checkArgument, checkOptions, FUNCTION } from '../../lib/check-arguments.ts';
import type { Policy, PolicyContext } from './policy.ts';
import { checkSignal, isGivenUp, outcomeOf } from './waiting.ts';

/** The options of `fallback`. */
export interface FallbackOptions {
  /**
   * True: it does not matter whether a failed call was carried out, as with a read. The fallback
   * then also handles errors with the outcome `unknown`, such as a timeout of `LoadBalancer.run`.
   * Default false.
   */
  readonly idempotent?: boolean | undefined;
}

/**
 * Creates a policy that returns the result of `work` when the inner policies or the call itself
 * fail. `work` receives the error. If it throws, the call rejects with that error.
 *
 * Without `idempotent`, an error with the outcome `unknown` is rethrown: the command may have been
 * applied, and a fallback would hide that. Every error is rethrown after the caller has cancelled,
 * unless the caller timed out.
 */
export function fallback<F>(
  work: (error: unknown, context: PolicyContext) => F | PromiseLike<F>,
  options: FallbackOptions | undefined,
): Policy<F>;
/** Creates a fallback for a call that is not idempotent. */
export function fallback<F>(
  work: (error: unknown, context: PolicyContext) => F | PromiseLike<F>,
): Policy<F>;
export function fallback<F>(
  work: (error: unknown, context: PolicyContext) => F | PromiseLike<F>,
  options?: FallbackOptions,
): Policy<F> {
  checkArgument('fallback: work', work, FUNCTION);
  // `works.map(fallback)` passes an index.
  if (options !== undefined && typeof options !== 'number')
    checkOptions('fallback', options, { idempotent: BOOLEAN });
  const isIdempotent = options?.idempotent === true;
  return {
    execute: async (inner, signal = new AbortController().signal) => {
      checkSignal('fallback', signal);
      try {
        return await inner({ signal });
      } catch (error) {
        if ((!isIdempotent && outcomeOf(error) === 'unknown') || isGivenUp(signal)) throw error;
        return work(error, { signal });
      }
    },
  };
}
