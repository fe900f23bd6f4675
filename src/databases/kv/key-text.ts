// Encodes the primary key of a row as one string. The encoding is canonical: two rows never share a
// key, and values that are equal in SQL, such as 1.5 and 1.50, give the same string.
import { baseTypeOf } from './column-value.ts';

const DATE = String.raw`(\d{4}|[1-9]\d{4,})-\d\d-\d\d`;
const TIME = String.raw`([01]\d|2[0-3]):[0-5]\d:[0-5]\d(\.\d{0,5}[1-9])?`;

/** The canonical form of each type in a key. */
const FORMS: readonly (readonly [type: RegExp, text: RegExp])[] = [
  [/^((tiny|small|medium|big)?int|integer|int[248]|(small|big)?serial)$/, /^(0|-?[1-9]\d*)$/],
  [/^(numeric|decimal)$/, /^(0|-?[1-9]\d*|-?(0|[1-9]\d*)\.\d*[1-9]|NaN|-?Infinity)$/],
  [/^bool(ean)?$/, /^(true|false)$/],
  [/^uuid$/, /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/],
  [/^date$/, new RegExp(`^(${DATE}( BC)?|-?infinity)$`)],
  [/^time( without time zone)?$/, new RegExp(`^(${TIME}|24:00:00)$`)],
  [
    /^(timestamp( without time zone)?|datetime)$/,
    new RegExp(`^(${DATE} ${TIME}( BC)?|-?infinity)$`),
  ],
  [
    /^(timestamp with time zone|timestamptz)$/,
    new RegExp(`^(${DATE} ${TIME}\\+00( BC)?|-?infinity)$`),
  ],
  [/^(char|character|bpchar)$/, /^$|[^ ]$/],
  [/^(bytea|(tiny|medium|long)?blob|(var)?binary)$/, /^\\x([\da-f]{2})*$/],
];
const ANY_TEXT = /^/;

/** Equal values of these types may have different texts. */
const AMBIGUOUS =
  /^(citext|interval|real|double|float|jsonb?\b|xml|money|time with time zone|timetz)|\[\]$|range$/;

/** Trailing zeros of a fraction. MariaDB also writes them in times, and omits the zone. */
const LAST_ZEROS = /(\.\d*?)0+$/;

/** Returns the canonical form of a type, or undefined if the type cannot be part of a key. */
export function keyFormOf(type: string): RegExp | undefined {
  const name = baseTypeOf(type);
  if (AMBIGUOUS.test(name)) return undefined;
  return FORMS.find(([pattern]) => pattern.test(name))?.[1] ?? ANY_TEXT;
}

/** Whether the declared `type` has the same canonical form as the column's actual type. */
export function hasSameKeyForm(type: string, column: string): boolean {
  const form = keyFormOf(column);
  return form === ANY_TEXT || (form !== undefined && form === keyFormOf(type));
}

/** Returns the canonical form of a value, or undefined if it is not a value of the type. */
export function keyPartOf(type: string, text: string): string | undefined {
  const form = keyFormOf(type);
  if (form === undefined) return undefined;
  const shorter = text.replace(LAST_ZEROS, '$1').replace(/\.$/, '');
  return [text, shorter, `${shorter}+00`].find((each) => form.test(each));
}

/**
 * Joins the columns of a key with slashes. A single column is the key itself, except that a key
 * must not be empty: a string that has nothing but percent signs gets one more.
 */
export function joinKey(parts: readonly string[]): string {
  const [only = ''] = parts;
  if (parts.length === 1) return /^%*$/.test(only) ? `%${only}` : only;
  return parts.map((part) => part.replaceAll('%', '%25').replaceAll('/', '%2F')).join('/');
}

/** The inverse of `joinKey`. Returns undefined for a key that `joinKey` cannot produce. */
export function splitKey(key: string, count: number): readonly string[] | undefined {
  if (count === 1) return [/^%+$/.test(key) ? key.slice(1) : key];
  const parts = key.split('/').map((part) => part.replaceAll('%2F', '/').replaceAll('%25', '%'));
  return parts.length === count && joinKey(parts) === key ? parts : undefined;
}
