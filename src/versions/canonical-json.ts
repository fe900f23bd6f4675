// Canonical JSON (RFC 8785). Equal values give equal text and bytes, whatever the order of their
// keys, so checksums of them can be compared.

import type { CoxswainError } from '../errors.ts';
import { isPlainObject } from '../lib/check-arguments.ts';
import { clip } from '../lib/clip.ts';
import { encodeUtf8 } from '../lib/encodings.ts';
import { invalidArgument } from '../lib/error-helpers.ts';

/** A value that JSON can hold. */
export type JsonValue =
  null | boolean | number | string | readonly JsonValue[] | { readonly [key: string]: JsonValue };

/** A fixed limit, because the depth at which the stack overflows differs between machines. */
const DEPTH_MAX = 1000;
/** The longest path that an error message shows, in characters. */
const PLACE_MAX = 200;

/**
 * The UTF-8 bytes of `canonicalJson`. Undefined, the content of a deleted key, gives no bytes.
 *
 * @internal
 */
export function canonicalBytes(value: JsonValue | undefined): Uint8Array {
  return value === undefined ? new Uint8Array(0) : encodeUtf8(canonicalJson(value));
}

/**
 * The checksum of a value's canonical JSON, which is equal at every site. `checksum` is xxh64, or
 * SHA-256 if peers may lie.
 */
export function jsonChecksum<C>(
  value: JsonValue | undefined,
  checksum: (bytes: Uint8Array) => C,
): C {
  return checksum(canonicalBytes(value));
}

/**
 * Serializes a value so that equal values give equal strings. It sorts keys by their UTF-16 code
 * units, and leaves out undefined fields. It writes a bigint beyond the safe integers with all its
 * digits. Throws ERR_INVALID_OPTION, with the path to the part, when JSON cannot hold a part of the
 * value or the value is over 1000 levels deep.
 */
export function canonicalJson(value: JsonValue): string {
  return write(value, [], true);
}

/** Like `canonicalJson`, but fields keep their order. @internal */
export function orderedJson(value: JsonValue): string {
  return write(value, [], false);
}

/** `path`: the keys and indexes that lead from the whole value to this part. */
function write(value: unknown, path: (string | number)[], isSorted: boolean): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (value === null || typeof value === 'boolean' || Number.isFinite(value)) return String(value);
  // A smaller bigint would be read as a number.
  if (typeof value === 'bigint' && !Number.isSafeInteger(Number(value))) return String(value);
  if (path.length === DEPTH_MAX) throw refused(`a value is over ${DEPTH_MAX} levels deep`);
  // Cutting off a first comma would copy the text at each level of a deep value.
  let text = '';
  let comma = '';
  if (Array.isArray(value)) {
    let at = 0;
    for (const item of value) {
      path.push(at++);
      text += comma + write(item, path, isSorted);
      comma = ',';
      path.pop();
    }
    return `[${text}]`;
  }
  if (!isPlainObject(value)) throw refused(`${placeOf(path)} is ${kindOf(value)}`);
  const keys = Object.keys(value);
  for (const key of isSorted ? keys.sort() : keys) {
    const member = value[key];
    if (member === undefined) continue;
    path.push(key);
    text += `${comma}${JSON.stringify(key)}:${write(member, path, isSorted)}`;
    comma = ',';
    path.pop();
  }
  return `{${text}}`;
}

/** Writes the path as a program would: `value.jobs[0].next`. */
function placeOf(path: readonly (string | number)[]): string {
  const steps = path.map((step) => {
    if (typeof step === 'number') return `[${step}]`;
    return /^[\w$]+$/.test(step) ? `.${step}` : `[${JSON.stringify(step)}]`;
  });
  const place = `value${steps.join('')}`;
  return clip(place, PLACE_MAX);
}

function kindOf(value: unknown): string {
  if (value === undefined || typeof value === 'number') return String(value);
  if (typeof value === 'bigint') return 'a bigint that is small enough to be a number';
  if (typeof value !== 'object' || value === null) return `a ${typeof value}`;
  const name: unknown = value.constructor?.name;
  return typeof name === 'string' && name !== '' ? `an instance of ${name}` : 'not a plain object';
}

function refused(what: string): CoxswainError {
  const message = `${what}; accepted: values that JSON can hold`;
  return invalidArgument(message);
}
