// A policy that returns a substitute result when the work fails.
import { checkArgument, FUNCTION } from '../../lib/check-arguments.ts';
import type { Policy, PolicyContext } from './policy.ts';
import { checkSignal, isGivenUp, outcomeOf } from './waiting.ts';

/**
 * Creates a policy that returns the result of `work` when the inner policies or the call itself
 * fail. `work` receives the error. If it throws, the call rejects with that error.
 *
 * An error with the outcome `unknown` is rethrown: the command may have been applied, and a
 * fallback would hide that. So is every error after the caller has cancelled, unless it timed out.
 */
export function fallback<F>(
  work: (error: unknown, context: PolicyContext) => F | PromiseLike<F>,
): Policy<F> {
  checkArgument('fallback: work', work, FUNCTION);
  return {
    execute: async (inner, signal = new AbortController().signal) => {
      checkSignal('fallback', signal);
      try {
        return await inner({ signal });
      } catch (error) {
        if (outcomeOf(error) === 'unknown' || isGivenUp(signal)) throw error;
        return work(error, { signal });
      }
    },
  };
}
