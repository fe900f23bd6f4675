// Answers in place of work that failed.
import { checkArgument, FUNCTION } from '../../lib/check-arguments.ts';
import type { Policy, PolicyContext } from './policy.ts';
import { checkSignal, isGivenUp, outcomeOf } from './waiting.ts';

/**
 * Answers with what `work` returns when the inner policies or the call itself fail; `work` is told
 * the error. If it throws, that is the error of the call.
 *
 * An error with the outcome `unknown` is passed on: the command may have been applied, and an
 * answer would hide that. So is every error after the caller itself has given up, but not after a
 * timeout.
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
