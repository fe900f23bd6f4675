import { fieldOf, isEqual, isFields, mergeFields } from '../json.ts';
import { type DeterministicResolver, NO_BASE } from '../resolver.ts';
import { newerSide, otherSide } from '../sides.ts';

/**
 * Decides field by field: takes the side that has changed the field, and the newer side if both
 * have. Passes if there is no common ancestor, which shows who has changed what, or if one of the
 * values is not an object.
 */
export function perFieldLww<V>(): DeterministicResolver<V> {
  return {
    name: 'perFieldLww',
    deterministic: true,
    resolve: (conflict) => {
      if (conflict.base === undefined) return { type: 'passed', reason: NO_BASE };
      const side = newerSide(conflict);
      const base = conflict.base.content;
      const newer: unknown = conflict[side].content;
      const older: unknown = conflict[otherSide(side)].content;
      if (!isFields(newer) || !isFields(older)) return { type: 'passed', reason: 'no-fields' };
      const merged = mergeFields(older, newer, (key) => {
        const isChanged = !isEqual(fieldOf(newer, key), fieldOf(base, key));
        return fieldOf(isChanged ? newer : older, key);
      });
      return { type: 'merged', value: merged as V };
    },
  };
}
