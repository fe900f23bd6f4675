// Fields of plain objects. A missing field is undefined, even if the object inherits one.
import { isPlainObject } from '../lib/check-arguments.ts';
import { isSameNumber, NumberText } from './number-texts.ts';

export type JsonFields = Readonly<Record<string, unknown>>;

/** True for plain objects, but not for lists and instances of classes. */
export function isFields(value: unknown): value is JsonFields {
  return isPlainObject(value);
}

const ITEMS = Symbol('items');

/** Makes the object that stands for a list: see `marks/list-items.ts`. */
export function toItems(items: Iterable<readonly [string, unknown]>): JsonFields {
  return Object.defineProperty(Object.fromEntries(items), ITEMS, { value: true });
}

export function isItems(value: unknown): boolean {
  return typeof value === 'object' && value !== null && ITEMS in value;
}

export function fieldOf(value: unknown, key: string): unknown {
  return isFields(value) && Object.hasOwn(value, key) ? value[key] : undefined;
}

/** Calls `merge` for each field of the two. A field for which it returns undefined is left out. */
export function mergeFields(
  a: JsonFields,
  b: JsonFields,
  merge: (key: string) => unknown,
): JsonFields {
  const keys = new Set([...Object.keys(a), ...Object.keys(b)]);
  const merged = [...keys].map((key): [string, unknown] => [key, merge(key)]);
  return Object.fromEntries(merged.filter(([, value]) => value !== undefined));
}

/** Ignores the order of keys. A value that is not JSON is only equal to itself. @internal */
export function isEqual(a: unknown, b: unknown): boolean {
  if (typeof a !== 'object' && typeof b !== 'object') return a === b;
  return a === b || new Comparer().isEqual(a, b);
}

/**
 * Compares values, and remembers which of their parts differ. A merge asks again at each level, and
 * would otherwise take depth times size. The values must not change meanwhile.
 */
export class Comparer {
  readonly #different = new Map<unknown, unknown[]>();

  isEqual(a: unknown, b: unknown): boolean {
    if (a === b) return true;
    if (a instanceof NumberText || b instanceof NumberText) return isSameNumber(a, b);
    if (typeof a !== 'object' || typeof b !== 'object') return false;
    const others = this.#different.get(a);
    if (others?.includes(b) === true) return false;
    if (this.#hasEqualParts(a, b)) return true;
    // A part has one counterpart on each other side, unless the host has used it in several places.
    this.#different.set(a, others === undefined ? [b] : [others.at(-1), b]);
    return false;
  }

  #hasEqualParts(a: unknown, b: unknown): boolean {
    if (Array.isArray(a) && Array.isArray(b)) {
      return a.length === b.length && a.every((item, at) => this.isEqual(item, b[at]));
    }
    if (!isFields(a) || !isFields(b) || isItems(a) !== isItems(b)) return false;
    const keys = Object.keys(a).filter((key) => a[key] !== undefined);
    const others = Object.keys(b).filter((key) => b[key] !== undefined);
    if (keys.length !== others.length) return false;
    return keys.every((key) => this.isEqual(a[key], fieldOf(b, key)));
  }
}
