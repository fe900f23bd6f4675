// Finds the changes that turn a stored array into a new one, such as the result of `filter`.
import { isObject } from '../../lib/check-arguments.ts';
import type { List } from './overlays.ts';

/**
 * Returns the index in `base` of each item that stays, and -1 for any other. These indexes ascend.
 * An object stays only if it is the same one, so give a copy as the row that it was made from.
 */
export function keptIndexes(base: List, items: readonly unknown[]): Int32Array {
  const kept = new Int32Array(items.length).fill(-1);
  let [first, end, baseEnd] = [0, items.length, base.length];
  const isSame = (at: number, inBase: number) => Object.is(items[at], base.at(inBase));
  for (; first < Math.min(end, baseEnd) && isSame(first, first); first++) kept[first] = first;
  while (first < Math.min(end, baseEnd) && isSame(end - 1, baseEnd - 1)) kept[--end] = --baseEnd;
  const indexes = new Map<unknown, number>();
  for (let at = first; at < baseEnd; at++) indexes.set(base.at(at), at);
  for (let at = first, from = first; at < end; at++) {
    const last = indexes.get(items[at]) ?? -1;
    if (last < from) continue;
    if (isObject(items[at])) from = last;
    // A primitive may occur several times. A Map finds 0 and -0 equal.
    else while (from < last && !isSame(at, from)) from++;
    if (isSame(at, from)) kept[at] = from++;
  }
  return kept;
}
