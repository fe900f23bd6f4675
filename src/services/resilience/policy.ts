// The interface of all resilience policies, and their composition.
import { checkArgument, withMethods } from '../../lib/check-arguments.ts';
import { checkSignal } from './waiting.ts';

/** The argument that a policy passes to its work. */
export interface PolicyContext {
  /** Aborted when the caller gives up. Pass it on to whatever the work waits for. */
  readonly signal: AbortSignal;
}

/** The work that a policy runs. */
export type PolicyWork<T> = (context: PolicyContext) => T | PromiseLike<T>;

/**
 * Decides whether, when and how often work runs. `F` is the type of a fallback result; most
 * policies have none. The policies of the package cockatiel have this shape too.
 */
export interface Policy<F = never> {
  /**
   * Runs the work, and settles like it. When `signal` aborts, every wait in the policy ends at once
   * with ERR_ABORTED. Work that has started is awaited: it gets the signal too.
   */
  execute<T>(work: PolicyWork<T>, signal?: AbortSignal): Promise<T | F>;
}

/**
 * Composes several policies into one, the outermost first. The usual order is `rateLimit`, `retry`,
 * `circuitBreaker`, `concurrencyLimit`: the circuit breaker then sees each attempt, and a call that
 * waits for its next attempt occupies no slot.
 *
 * ```ts
 * const policy = wrap(retry(), circuitBreaker(), concurrencyLimit({ max: 50 }));
 * const response = await policy.execute(({ signal }) => fetch(url, { signal }));
 * ```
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
