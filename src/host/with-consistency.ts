// Gives a read the consistency that its client has as a default.
import type { Consistency, ReadOptions } from '../contracts/index.ts';
import { isPlainObject } from '../lib/check-arguments.ts';

/** Options that are not an object stay as they are, so that their check refuses them. */
export function withConsistency<T extends ReadOptions | undefined>(
  options: T,
  consistency: Consistency | undefined,
): T | ReadOptions {
  if (consistency === undefined || options?.consistency !== undefined) return options;
  return options === undefined || isPlainObject(options) ? { ...options, consistency } : options;
}
