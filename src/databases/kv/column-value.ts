// Converts the value of a column to JSON and back. A value that JSON cannot hold exactly becomes a
// string.
import type { ColumnValue } from '../../contracts/index.ts';
import { isExactNumber } from '../../lib/decimal.ts';
import { decodeBase64 } from '../../lib/encodings.ts';
import { findRoundedNumber } from '../../lib/json-numbers.ts';

type JsonForm = 'number' | 'boolean' | 'json' | 'bytes' | 'text';

/** All other types, such as `bigint`, `numeric` and times, are text. */
const FORMS: readonly (readonly [type: RegExp, form: JsonForm])[] = [
  [/^((tiny|small|medium)?int|integer|int[24]|(small)?serial)$/, 'number'],
  [/^(real|double( precision)?|float[48]?)$/, 'number'],
  [/^bool(ean)?$/, 'boolean'],
  [/^jsonb?$/, 'json'],
  [/^(bytea|(tiny|medium|long)?blob|(var)?binary)$/, 'bytes'],
];

/** Returns the name of an SQL type without its length, in lower case. */
export function baseTypeOf(type: string): string {
  const name = type.toLowerCase().replace(/\([^)]*\)/g, '');
  return name
    .replace(/ unsigned\b/, '')
    .replace(/ +/g, ' ')
    .trim();
}

function formOf(type: string): JsonForm {
  const name = baseTypeOf(type);
  return FORMS.find(([pattern]) => pattern.test(name))?.[1] ?? 'text';
}

/** Whether a column's values can be read as the declared `type`. Any value can be read as text. */
export function fitsColumn(type: string, column: string): boolean {
  return formOf(type) !== 'text' || baseTypeOf(type) === 'text' || formOf(column) === 'text';
}

/**
 * Converts a value from the database's text form. SQL's NULL in a JSON column becomes undefined, so
 * that the field is omitted: `null` is a JSON value there. Throws an Error with the reason.
 */
export function jsonOf(type: string, text: ColumnValue): unknown {
  const form = formOf(type);
  if (text === null) return form === 'json' ? undefined : null;
  switch (form) {
    case 'number':
      return isJsonNumber(text) ? Number(text) : text;
    case 'boolean':
      return booleanOf(text);
    case 'json': {
      const rounded = findRoundedNumber(text);
      if (rounded === undefined) return JSON.parse(text);
      throw new Error(`JavaScript would round ${rounded}; give the column the type text`);
    }
    case 'bytes':
      return base64Of(text);
    case 'text':
      return text;
  }
}

/** Converts a JSON value to the database's text form. Throws an Error with the reason. */
export function textOf(type: string, value: unknown): ColumnValue {
  const form = formOf(type);
  if (value === undefined || (value === null && form !== 'json')) return null;
  if (form === 'json') return JSON.stringify(value);
  if (typeof value === 'object') throw new Error(`it is not a value of the type ${type}`);
  const text = String(value);
  if (form !== 'bytes') return text;
  const bytes = typeof value === 'string' ? decodeBase64(text) : undefined;
  if (bytes === undefined) throw new Error('it is not base64');
  return `\\x${Buffer.from(bytes).toString('hex')}`;
}

/** JSON has no spaces, leading plus or point in a number, and `JSON.stringify` writes -0 as 0. */
function isJsonNumber(text: string): boolean {
  return /^-?\d\S*$/.test(text) && isExactNumber(text) && !Object.is(Number(text), -0);
}

function booleanOf(text: string): boolean {
  if (/^(true|t|1)$/.test(text)) return true;
  if (/^(false|f|0)$/.test(text)) return false;
  throw new Error('it is neither true nor false');
}

function base64Of(text: string): string {
  const bytes = Buffer.from(text.slice(2), 'hex');
  if (text.startsWith('\\x') && bytes.length * 2 === text.length - 2)
    return bytes.toString('base64');
  throw new Error('the database has not written it as bytes');
}
