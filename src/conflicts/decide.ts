// Asks a resolver for a decision and checks the answer. An error names the resolver that failed.
import { CoxswainError } from '../errors.ts';
import { invalidArgument, withoutData } from '../lib/error-helpers.ts';
import { checkResolver } from './check-resolver.ts';
import type { Conflict } from './conflict.ts';
import type { ConflictResolver, DeterministicResolver, Resolution } from './resolver.ts';

/**
 * `by` names the resolver that decided. If one resolver asked others, it is the one that answered.
 */
export type Decision<V> = Resolution<V> & { readonly by: string };

const TYPES: readonly unknown[] = ['source', 'target', 'merged', 'both', 'deferred', 'passed'];

/**
 * Runs a resolver on a conflict, and checks its decision. It changes no data, so it can be
 * repeated, for instance after a crash. Throws ERR_RESOLVER, or rejects with it, when the resolver
 * fails. Nothing is decided then.
 */
export function decide<V>(resolver: DeterministicResolver<V>, conflict: Conflict<V>): Decision<V>;
export function decide<V>(
  resolver: ConflictResolver<V>,
  conflict: Conflict<V>,
): Decision<V> | PromiseLike<Decision<V>>;
export function decide<V>(
  resolver: ConflictResolver<V>,
  conflict: Conflict<V>,
): Decision<V> | PromiseLike<Decision<V>> {
  checkResolver('decide: resolver', resolver);
  const { name } = resolver;
  try {
    const answer = resolver.resolve(conflict);
    if (resolver.deterministic || !isPromiseLike(answer)) return signed(answer, name);
    return answer.then(
      (resolution) => signed(resolution, name),
      (cause: unknown) => {
        throw failure(name, cause);
      },
    );
  } catch (cause) {
    throw failure(name, cause);
  }
}

export function isPromiseLike<T>(answer: T | PromiseLike<T>): answer is PromiseLike<T> {
  return typeof (answer as Partial<PromiseLike<T>> | undefined)?.then === 'function';
}

function signed<V>(answer: unknown, name: string): Decision<V> {
  if (isResolution<V>(answer)) {
    // A misspelt `value` must not delete the key.
    if (answer.type !== 'merged' || 'value' in answer) return { by: name, ...answer };
    throw failure(
      name,
      invalidArgument(
        "it answered 'merged' without a value; to delete the key, use value: undefined",
      ),
    );
  }
  throw failure(name, invalidArgument("its answer is not a resolution such as { type: 'source' }"));
}

function isResolution<V>(answer: unknown): answer is Resolution<V> {
  return TYPES.includes((answer as Partial<Resolution<V>> | null | undefined)?.type);
}

function failure(name: string, cause: unknown): CoxswainError {
  if (cause instanceof CoxswainError && cause.code === 'ERR_RESOLVER') return cause;
  const { original, text } = withoutData(cause);
  return new CoxswainError('ERR_RESOLVER', `the resolver ${name} failed: ${text}`, { original });
}
