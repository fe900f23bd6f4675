// What all policies have in common, and how several become one.
import { checkArgument, withMethods } from '../../lib/check-arguments.ts';
import { checkSignal } from './waiting.ts';

export interface PolicyContext {
  /** Aborted when the caller gives up. Pass it on to whatever the work waits for. */
  readonly signal: AbortSignal;
}

export type PolicyWork<T> = (context: PolicyContext) => T | PromiseLike<T>;

/**
 * Decides whether, when and how often work is done. `F` is what a policy may answer instead of the
 * work; most policies have no answers of their own. Policies of the package cockatiel have this
 * shape too.
 */
export interface Policy<F = never> {
  /**
   * Does the work, and settles like it. When `signal` is aborted, every wait of the policy ends at
   * once with ERR_ABORTED. Work that has begun is waited for: it gets the signal, too.
   */
  execute<T>(work: PolicyWork<T>, signal?: AbortSignal): Promise<T | F>;
}

/**
 * Makes one policy of several, the outermost first. The usual order is `rateLimit`, `retry`,
 * `circuitBreaker`, `concurrencyLimit`: then each attempt is seen by the circuit breaker, and a
 * call that waits for its next attempt takes up no place.
 */
export function wrap<F = never>(...policies: readonly Policy<F>[]): Policy<F> {
  for (const policy of policies) checkArgument('wrap: policy', policy, withMethods('execute'));
  return policies.reduceRight(nest<F>, NO_POLICY);
}

const NO_POLICY: Policy = {
  execute: async (work, signal = new AbortController().signal) => {
    checkSignal('wrap', signal);
    return work({ signal });
  },
};

function nest<F>(inner: Policy<F>, outer: Policy<F>): Policy<F> {
  return {
    execute: (work, signal) =>
      outer.execute((context) => inner.execute(work, context.signal), signal),
  };
}
