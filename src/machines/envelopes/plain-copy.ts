// Most inputs and results are small trees of plain values. The default codec carries those exactly,
// and a copy costs far less than bytes within bytes.
import { isDense, isSafeText } from '../../encoding/msgpackr/index.ts';

/** The value needs msgpackr. */
export const NOT_PLAIN: unique symbol = Symbol('not plain');

/** It bounds the search for shared references, and the depth, which the default codec limits. */
const MAX_OBJECTS = 24;

/**
 * Returns a deep copy, or `NOT_PLAIN`, which it also does for an array or object with more than
 * `maxItems`. The choice is the same on every member.
 */
export function plainCopy(value: unknown, maxItems: number, seen?: object[]): unknown {
  switch (typeof value) {
    case 'string':
      return isSafeText(value) ? value : NOT_PLAIN;
    case 'number':
    case 'boolean':
    case 'undefined':
      return value;
    case 'object':
      return value === null ? null : copyObject(value, maxItems, seen ?? []);
    default:
      return NOT_PLAIN;
  }
}

function copyObject(value: object, maxItems: number, seen: object[]): unknown {
  if (seen.length === MAX_OBJECTS || seen.includes(value)) return NOT_PLAIN;
  seen.push(value);
  const prototype: unknown = Object.getPrototypeOf(value);
  if (Array.isArray(value))
    return prototype === Array.prototype ? copyArray(value, maxItems, seen) : NOT_PLAIN;
  if (prototype !== Object.prototype || Object.getOwnPropertySymbols(value).length > 0)
    return NOT_PLAIN;
  const copy: Record<string, unknown> = {};
  const keys = Object.getOwnPropertyNames(value);
  if (keys.length > maxItems) return NOT_PLAIN;
  for (const key of keys) {
    if (key === '__proto__' || !isSafeText(key)) return NOT_PLAIN;
    const property = Object.getOwnPropertyDescriptor(value, key) as PropertyDescriptor;
    if (property.enumerable !== true || property.writable === undefined) return NOT_PLAIN;
    const item = plainCopy(property.value, maxItems, seen);
    if (item === NOT_PLAIN) return NOT_PLAIN;
    copy[key] = item;
  }
  return copy;
}

function copyArray(value: readonly unknown[], maxItems: number, seen: object[]): unknown {
  if (value.length > maxItems) return NOT_PLAIN;
  const copy: unknown[] = [];
  for (const each of value) {
    const item = plainCopy(each, maxItems, seen);
    if (item === NOT_PLAIN) return NOT_PLAIN;
    copy.push(item);
    // A hole reads as undefined, and an array with holes may be billions of items long.
    if (each === undefined && !(copy.length - 1 in value)) return NOT_PLAIN;
  }
  return isDense(value) ? copy : NOT_PLAIN;
}
