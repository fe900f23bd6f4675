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
  const [stored, rest] = [[] as unknown[], items.slice(first, end)];
  for (let at = first; at < baseEnd; at++) stored.push(base.at(at));
  const [some, others] = [longestAscent(counterparts(stored, rest)), firstMatches(stored, rest)];
  for (const [at, index] of some.length >= others.length ? some : others) {
    // A Map finds 0 and -0 equal.
    if (isSame(first + at, first + index)) kept[first + at] = first + index;
  }
  return kept;
}

/** The place of an item, and its index among the stored ones. */
type Match = readonly [at: number, index: number];

/** Gives the n-th occurrence of each item the index of its n-th stored occurrence. */
function counterparts(stored: readonly unknown[], items: readonly unknown[]): readonly Match[] {
  const [firsts, next] = [new Map<unknown, number>(), new Int32Array(stored.length)];
  for (let index = stored.length - 1; index >= 0; index--) {
    next[index] = firsts.get(stored[index]) ?? -1;
    firsts.set(stored[index], index);
  }
  const matches: Match[] = [];
  for (const [at, item] of items.entries()) {
    const index = firsts.get(item) ?? -1;
    if (index < 0) continue;
    matches.push([at, index]);
    firsts.set(item, next[index] as number);
  }
  return matches;
}

/** The longest subsequence whose indexes ascend, by patience sorting. */
function longestAscent(matches: readonly Match[]): readonly Match[] {
  // `ends[n]` is the match with the lowest index that ends an ascent of n + 1 matches.
  const [ends, before] = [[] as number[], new Int32Array(matches.length)];
  for (const [place, [, index]] of matches.entries()) {
    let [low, high] = [0, ends.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((matches[ends[middle] as number] as Match)[1] < index) low = middle + 1;
      else high = middle;
    }
    before[place] = ends[low - 1] ?? -1;
    ends[low] = place;
  }
  const ascent: Match[] = [];
  for (let place = ends.at(-1) ?? -1; place >= 0; place = before[place] as number) {
    ascent.push(matches[place] as Match);
  }
  return ascent.reverse();
}

/** Finds all that `filter` keeps of primitives that occur several times. */
function firstMatches(stored: readonly unknown[], items: readonly unknown[]): readonly Match[] {
  const lasts = new Map<unknown, number>();
  for (const [index, item] of stored.entries()) if (!isObject(item)) lasts.set(item, index);
  const matches: Match[] = [];
  for (let at = 0, from = 0; at < items.length; at++) {
    const last = lasts.get(items[at]) ?? -1;
    if (last < from) continue;
    while (from < last && !Object.is(items[at], stored[from])) from++;
    matches.push([at, from++]);
  }
  return matches;
}
