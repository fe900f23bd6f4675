// Gives the result of a strict version's `migrate` the indexes that its `state` declares. A later
// release may have edited them without a migration, and a cluster may have skipped to that release.
import { isSameIndex, withUnique } from '../../values/large-map/index-options.ts';
import { hasSameOrder } from './index-declarations.ts';
import { DeclaredState, indexIn, storeIn } from './state-gaps.ts';

/**
 * `earlier` and `later` are the first states of the two versions. A new unique index is added
 * without `unique`, so old duplicates cannot fail the migration. The leader then makes the index
 * unique, as in any stored state.
 */
export function applyDeclaredIndexes(earlier: unknown, later: unknown, migrated: unknown): void {
  const { dropped, indexes } = new DeclaredState(later);
  for (const { field, index } of dropped) storeIn(migrated, field)?.dropIndex(index[0]);
  for (const declared of indexes) {
    const { field, index, removesUnique } = declared;
    const found = indexIn(migrated, declared);
    if (hasSameOrder(found, index) && !(removesUnique && found?.[2])) continue;
    const store = storeIn(migrated, field);
    store?.dropIndex(index[0]);
    const isOld = isSameIndex(indexIn(earlier, declared), index);
    store?.addIndex(isOld ? index : withUnique(index, false));
  }
}
