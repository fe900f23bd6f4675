// msgpackr changes some ordinary values without an error: `-0` loses its sign, a hole becomes
// undefined, the key `__proto__` is renamed, and half a surrogate pair or a byte order mark may be
// lost. A state must not become unsavable because a command has computed `0 * -1` or cut a string,
// so such values are not refused. Each is stored as an escape: an object that msgpackr keeps.

/** The key that marks an escape. An object that has this key itself is escaped too. */
export const MARK = '__escape__';

export type Escape =
  /** `-0`, and NaN, whose bits differ between processors. */
  | { readonly [MARK]: 'number'; readonly parts: readonly ['-0' | 'NaN'] }
  /** The code units of a string, as UTF-16LE. */
  | { readonly [MARK]: 'string'; readonly parts: readonly [Buffer] }
  /** Keys and values in turn. A dictionary is an object without a prototype. */
  | { readonly [MARK]: 'object' | 'dictionary'; readonly parts: readonly unknown[] }
  /** The length of an array with holes or named properties, then keys and values in turn. */
  | { readonly [MARK]: 'array'; readonly parts: readonly unknown[] };

/** Returns a copy of a decoded value in which each escape is replaced by what it stands for. */
export function unescapeValue(value: unknown, copies: Map<object, unknown> = new Map()): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (copies.has(value)) return copies.get(value);
  const inner = (part: unknown) => unescapeValue(part, copies);
  const keep = <T>(copy: T): T => {
    copies.set(value, copy);
    return copy;
  };
  if (value instanceof Map) {
    const map = keep(new Map<unknown, unknown>());
    for (const [key, item] of value) map.set(inner(key), inner(item));
    return map;
  }
  if (value instanceof Set) {
    const set = keep(new Set<unknown>());
    for (const item of value) set.add(inner(item));
    return set;
  }
  if (Array.isArray(value)) {
    const array = keep<unknown[]>([]);
    for (const item of value) array.push(inner(item));
    return array;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  if (!(MARK in value)) return fill(keep({}), Object.entries(value).flat(), inner);
  const { [MARK]: kind, parts } = value as Escape;
  switch (kind) {
    case 'number':
      return Number(parts[0]);
    case 'string':
      return parts[0].toString('utf16le');
    case 'object':
      return fill(keep({}), parts, inner);
    case 'dictionary':
      return fill(keep(Object.create(null)), parts, inner);
    case 'array':
      return fill(keep(new Array(parts[0])), parts.slice(1), inner);
    default:
      throw new TypeError('the bytes have an escape that this release does not know');
  }
}

function fill(target: object, parts: readonly unknown[], inner: (part: unknown) => unknown) {
  for (let at = 0; at < parts.length; at += 2) {
    const key = inner(parts[at]) as string;
    const value = inner(parts[at + 1]);
    // An assignment to `__proto__` would set the prototype.
    const property = { value, writable: true, enumerable: true, configurable: true };
    Object.defineProperty(target, key, property);
  }
  return target;
}
