// Guesses whether the callback of `LargeMap.update` has returned what was meant as the new row.
//
// No guess can always be right, so strict machines do not use this file. Other transactional
// machines keep these guesses, because their authors may rely on the refusals. Add no further one.
import { isObject, isPlainObject } from '../../../lib/check-arguments.ts';
import { areEqual } from '../large-map/open-update.ts';
import type { Fields } from './shapes.ts';
import { partsIn } from './watched-value.ts';

export interface ReturnedObject {
  readonly key: string;
  /** The row as the callback has left it. */
  readonly row: object;
  /** An object that is no part of the row. */
  readonly result: object;
  /** Decodes the row as it was before the callback. */
  readonly stored: () => unknown;
  /** If the row is a list: its items before the callback. */
  readonly items: readonly unknown[] | undefined;
}

export function guessMeaning(returned: ReturnedObject): 'new row' | 'doubtful list' | 'other' {
  const { key, result, row, stored } = returned;
  if (isSpliced(returned) || !isOtherVersion(returned)) return 'other';
  if (!areEqual(key, row, stored())) return 'other';
  if (!Array.isArray(row)) return isReceipt(row as Fields, result as Fields) ? 'other' : 'new row';
  return mayBeByproduct(row, result as unknown[]) ? 'doubtful list' : 'new row';
}

/** True if the result begins with an object that the callback has taken out of its list. */
function isSpliced({ items, result, row }: ReturnedObject): boolean {
  const first: unknown = Array.isArray(result) ? result[0] : undefined;
  return isObject(first) && items?.includes(first) === true && !(row as unknown[]).includes(first);
}

/** An arrow function also returns what it has assigned or removed, and that must keep working. */
function isOtherVersion({ key, result, row }: ReturnedObject): boolean {
  if (Array.isArray(row)) {
    return Array.isArray(result) && result.length > 0 && !areEqual(key, row, result);
  }
  if (!isPlainObject(row) || !isPlainObject(result)) return false;
  const covers = (one: object, other: object) => Object.keys(other).every((name) => name in one);
  return (covers(result, row) || covers(row, result)) && !areEqual(key, row, { ...row, ...result });
}

/** True if the result has each value of the row only under a new name, so it is no spread copy. */
function isReceipt(row: Fields, result: Fields): boolean {
  const added = Object.keys(result).filter((name) => !Object.hasOwn(row, name));
  const reported = new Set(added.map((name) => result[name]));
  const names = Object.keys(row);
  const isRenamed = (name: string) =>
    !Object.is(result[name], row[name]) && reported.has(row[name]);
  return names.length > 0 && names.every(isRenamed);
}

/**
 * A write in place may leave a list as it was. `splice` then returns the removed items, and `map`
 * the assigned values or the changed parts, perhaps after a `filter`.
 */
function mayBeByproduct(row: readonly unknown[], result: readonly unknown[]): boolean {
  if (result.length !== row.length) return result.length < row.length;
  const inner = new Set<unknown>(partsIn(row));
  for (const item of row) inner.delete(item);
  return row.every(isObject) && result.every((item) => !isObject(item) || inner.has(item));
}
