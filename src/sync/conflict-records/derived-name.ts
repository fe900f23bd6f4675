// Derives names from a key or a namespace, such as the id of a conflict. A key may already have the
// maximum length, so a long one is replaced by its prefix and its hash.
import { createHash } from 'node:crypto';

const MAX_NAME_BYTES = 1400;
/** In UTF-16 units, which take up to three bytes each. It leaves room for the id of a site. */
const KEPT_UNITS = 256;
/** A separator and a site's id, which has up to 121 units. */
const MAX_SUFFIX_BYTES = 1 + 3 * 121;

/** Deterministic, so every site derives the same name. */
export function withSuffix(name: string, suffix: string): string {
  const whole = name + suffix;
  return Buffer.byteLength(whole) <= MAX_NAME_BYTES ? whole : shortened(name) + suffix;
}

/** Returns the strings that `withSuffix` may have put before a suffix. */
export function stemsOf(name: string): readonly string[] {
  const isShort = name.length * 3 + MAX_SUFFIX_BYTES <= MAX_NAME_BYTES;
  return isShort ? [name] : [name, shortened(name)];
}

export function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 32);
}

function shortened(name: string): string {
  const start = name.slice(0, KEPT_UNITS).replace(/\p{Surrogate}$/u, '');
  return `${start}#${hashOf(name)}`;
}
