// Recognises flat records: small ordinary objects whose fields are all primitives. Most rows are
// flat records, and need none of the bookkeeping for nested and shared objects.
import { isObject } from '../../../lib/check-arguments.ts';

export type FlatRecord = Readonly<Record<string, unknown>>;

export const MAX_FLAT_FIELDS = 64;
/** No flat record takes more bytes than this in a slice. */
export const MAX_FLAT_BYTES: number = 16 * 1024;

/** The tag and the count of a key, and the longest value besides a text: a bigint of 64 bits. */
const FIELD_BYTES = 24;
const UNIT_BYTES = 3;

/** The keys of a value from the user's code, if that is a flat record. It runs no getter. */
export function checkedFlatKeys(value: unknown): readonly string[] | undefined {
  if (!isOrdinary(value)) return undefined;
  const keys = Object.getOwnPropertyNames(value);
  if (keys.length > MAX_FLAT_FIELDS) return undefined;
  let bytes = FIELD_BYTES;
  for (const key of keys) {
    const property = Object.getOwnPropertyDescriptor(value, key) as PropertyDescriptor;
    if (property.writable === undefined || property.enumerable !== true) return undefined;
    bytes += mostBytesOf(key, property.value);
    if (bytes > MAX_FLAT_BYTES) return undefined;
  }
  return Object.getOwnPropertySymbols(value).length === 0 ? keys : undefined;
}

/** Like `checkedFlatKeys`, for a value that is known to have no getter or hidden property. */
export function flatKeys(value: unknown): readonly string[] | undefined {
  if (!isOrdinary(value)) return undefined;
  const keys = Object.keys(value);
  if (keys.length > MAX_FLAT_FIELDS) return undefined;
  let bytes = FIELD_BYTES;
  for (const key of keys) bytes += mostBytesOf(key, value[key]);
  return bytes > MAX_FLAT_BYTES ? undefined : keys;
}

function isOrdinary(value: unknown): value is FlatRecord {
  return (
    isObject(value) && Object.getPrototypeOf(value) === Object.prototype && !Array.isArray(value)
  );
}

/** Too many for a field that no flat record has. */
function mostBytesOf(key: string, value: unknown): number {
  if (typeof value === 'string') return FIELD_BYTES + UNIT_BYTES * (key.length + value.length);
  const isSmall =
    typeof value === 'number' ||
    typeof value === 'boolean' ||
    value === undefined ||
    value === null ||
    (typeof value === 'bigint' && BigInt.asIntN(64, value) === value);
  return isSmall ? FIELD_BYTES + UNIT_BYTES * key.length : MAX_FLAT_BYTES;
}
