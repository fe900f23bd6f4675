// Compares stored JSON with a file's by value, so that the order of fields, white space and the
// spelling of numbers are no difference.
import { isUtf8 } from 'node:buffer';
import { findRoundedNumber } from '../lib/json-numbers.ts';
import { canonicalJson } from '../versions/index.ts';

/** `wanted` must be JSON whose numbers are exact. */
export function isSameJson(stored: Uint8Array, wanted: Uint8Array): boolean {
  if (!isUtf8(stored)) return false;
  const text = Buffer.from(stored).toString();
  const other = Buffer.from(wanted).toString();
  try {
    if (canonicalJson(JSON.parse(text)) !== canonicalJson(JSON.parse(other))) return false;
  } catch {
    return false;
  }
  // Parsing has rounded a long number, so it only looks equal.
  return findRoundedNumber(text) === undefined;
}
