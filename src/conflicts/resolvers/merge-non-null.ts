import { checkOptions, oneOf } from '../../lib/check-arguments.ts';
import { fieldOf, isFields, mergeFields } from '../json.ts';
import type { DeterministicResolver } from '../resolver.ts';
import { newerSide, otherSide, type Side } from '../sides.ts';

/** The options of `mergeNonNull`. */
export interface MergeNonNullOptions {
  /**
   * Whose field wins if both sides have set it. Default: `newer`, which is the same side at every
   * site.
   */
  readonly prefer?: Side | 'newer';
}

/**
 * Takes every field that at least one side has set. It uses no common ancestor, so a field that one
 * side has removed comes back. Passes unless both values are objects.
 */
export function mergeNonNull<V>(options: MergeNonNullOptions = {}): DeterministicResolver<V> {
  checkOptions('mergeNonNull', options, { prefer: oneOf('newer', 'source', 'target') });
  const { prefer = 'newer' } = options;
  return {
    name: 'mergeNonNull',
    signature: `mergeNonNull(prefer: ${prefer})`,
    deterministic: true,
    resolve: (conflict) => {
      const side = prefer === 'newer' ? newerSide(conflict) : prefer;
      const first: unknown = conflict[side].content;
      const second: unknown = conflict[otherSide(side)].content;
      if (!isFields(first) || !isFields(second)) return { type: 'passed', reason: 'no-fields' };
      const merged = mergeFields(
        first,
        second,
        (key) => fieldOf(first, key) ?? fieldOf(second, key) ?? null,
      );
      return { type: 'merged', value: merged as V };
    },
  };
}
