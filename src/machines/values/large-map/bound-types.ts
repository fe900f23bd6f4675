// Refuses a range that is empty because its bound has the wrong type. An index may hold several
// types, so only its contents can show that.
import { invalidArgument } from '../../../lib/error-helpers.ts';
import { titleOf } from './index-options.ts';
import { follows } from './index-scope.ts';
import type { MapIndex } from './map-index.ts';
import { type RangeOptionsWithNulls, SELECTING } from './range-bounds.ts';
import { type IndexValue, isIndexValue, SortKey, sortTypeOf } from './sort-key.ts';

const KEY = /* @__PURE__ */ new SortKey();

/** Call it for a range that has found nothing. Throws ERR_INVALID_OPTION. */
export function refuseMistypedBounds(
  { definition, name, tree }: MapIndex,
  options: RangeOptionsWithNulls,
): void {
  if ([options.equals].flat().includes(null)) return;
  const fixed = [options.equals].flat().filter(isIndexValue);
  const bound = SELECTING.find((option) => isIndexValue(options[option]));
  const values = bound === undefined ? fixed : [...fixed, options[bound] as IndexValue];
  const holds = (start: Buffer, end: Buffer) => (tree.firstFrom(start)?.compare(end) ?? 0) < 0;
  for (const [at, value] of values.slice(0, definition[1].length).entries()) {
    const begin = () =>
      values.slice(0, at).reduce<SortKey>((key, each) => key.value(each), KEY.reset());
    if (holds(begin().startOfType(value).copy(), begin().endOfType(value).copy())) continue;
    // Nulls sort outside of all types, and prove no mistake.
    if (!holds(begin().startOfType(false).copy(), begin().endOfType('').copy())) return;
    if (!follows('boundTypes')) return;
    const option = at < fixed.length ? 'equals' : bound;
    const remedy = option === 'prefix' ? 'For a number, use equals' : 'Convert the bound first';
    const message =
      `LargeMap: range: ${option} is a ${sortTypeOf(value)}, but ${titleOf(name)} has only ` +
      `values of other types there. ${remedy}`;
    throw invalidArgument(message);
  }
}
