// SQL conditions that check whether a PostgreSQL column holds exactly the value that it was sent.
//
// PostgreSQL refuses most values that do not fit. But it rounds numbers and times, cuts spaces off
// a string that is too long, and drops the time of day from a date, all without an error.
import type { ColumnValue, Row } from '../../../contracts/index.ts';
import { bytesOfUuid, uuidOf } from '../../shared/named-converters.ts';
import { BYTES_AS_TEXT, type Misreading } from '../../sink/dialect.ts';
import {
  bitsAsBytes,
  bytesAsBits,
  plainNumbers,
  toBits,
  toSourceNumber,
} from '../../sink/plain-numbers.ts';
import { baseTypeOf, type TargetColumn } from '../../sink/schema.ts';
import { usualText } from '../usual-text.ts';
import type { PostgresColumn } from './postgres-schema.ts';

export type PostgresTargetColumn = TargetColumn<PostgresColumn>;

/** Types whose values are equal only if their texts are, and that are compared faster. */
export const EXACT: RegExp =
  /^(smallint|integer|bigint|boolean|uuid|date|timestamp with(out)? time zone)$/;

/** The types that change some values, also as arrays. So does any type with a modifier. */
const LOSSY = /^(real|double precision|date|time.*|interval.*|money|name|"char"|bpchar)(\[\])?$|\(/;
const NUMBER = /^(smallint|integer|bigint|numeric)/;
const TEXT = /^(text|character|varchar)/;

const SPELLINGS: readonly (readonly [RegExp, string])[] = [
  [/^varchar/, 'character varying'],
  [/^timestamptz(\(\d\))?$/, 'timestamp$1 with time zone'],
  [/^(timestamp|time)(\(\d\))?$/, '$1$2 without time zone'],
  [/^numeric\((\d+)\)$/, 'numeric($1,0)'],
  [/, /, ','],
];

function hasSourceType({ from, native }: PostgresTargetColumn): boolean {
  const type = SPELLINGS.reduce((text, [a, b]) => text.replace(a, b), baseTypeOf(from));
  return from.isTyped && type === native.type;
}

/** Two strings such as '7' and '007' would become one key. */
function isNumberForText({ from, type }: PostgresTargetColumn): boolean {
  return from.isKey && NUMBER.test(type) && TEXT.test(baseTypeOf(from));
}

/** Whether the column may store another value than it is given, and must not. */
export function mayChange(column: PostgresTargetColumn): boolean {
  return !hasSourceType(column) && (LOSSY.test(column.native.type) || isNumberForText(column));
}

/** Whether the column treats two keys as equal that the source distinguishes. */
export function isLooseKey({ from, native }: PostgresTargetColumn): boolean {
  const { looseCollation } = native;
  return (
    from.isKey && looseCollation !== undefined && looseCollation !== from.native?.looseCollation
  );
}

/** `stored` is an expression of the column's type, and `text` one of the type text. */
export function holds(column: PostgresTargetColumn, stored: string, text: string): string {
  const { type } = column;
  if (!mayChange(column) && EXACT.test(type)) {
    return `${stored} is not distinct from ${text}::${type}`;
  }
  const isSpelledAlike = `${usualText(type, stored)} collate "C" is not distinct from ${text}`;
  const isEqual = mayChange(column) ? keeps(column, stored, text) : sameText(type, stored, text);
  return `(${isSpelledAlike} or coalesce(${isEqual}, false))`;
}

function sameText(type: string, stored: string, text: string): string {
  return `${usualText(type, stored)} collate "C" = ${usualText(type, `${text}::${type}`)}`;
}

/** Compares both in a type that is wide enough to show what the column has lost. */
function keeps(column: PostgresTargetColumn, stored: string, text: string): string {
  const { from, native, type } = column;
  if (isNumberForText(column)) return 'false';
  const array = type.endsWith('[]') ? '[]' : '';
  const as = (wide: string, value = stored) =>
    `${value}::${wide}${array} = ${text}::${wide}${array}`;
  // Any time is rounded to microseconds as it is read.
  // The words for the present would be read as another time at each write.
  const isWhole = `${text} !~* '[.][0-9]{6}0*[1-9]|now|today|tomorrow|yesterday'`;
  switch (type.replace('[]', '')) {
    case 'numeric':
      return as('numeric');
    case 'real':
      // The source may write a `real` with the digits of a `double precision`.
      return `(${as('numeric', `${stored}::text`)} or ${as('double precision')})`;
    case 'double precision':
      return /^(real|double)/.test(baseTypeOf(from)) && from.isTyped
        ? sameText(type, stored, text)
        : as('numeric', `${stored}::text`);
    case 'money':
      return baseTypeOf(from).startsWith('money') ? as('money') : as('numeric');
    case 'date':
    case 'timestamp without time zone':
    case 'timestamp with time zone':
      return `${as('timestamptz')} and ${isWhole}`;
    case 'time without time zone':
    case 'time with time zone':
      return `${as('timetz')} and ${isWhole} and ${text} !~ '[0-9]{4}-[0-9]+-'`;
    case 'interval': {
      // Nothing says whether the text '90' means seconds.
      const hasUnit = from.converter === undefined ? `${text} !~ '^[ +-]*[0-9.]+ *$'` : 'true';
      return `${sameText(type, stored, text)} and ${hasUnit}`;
    }
    case 'name':
    case '"char"':
      return as('text');
    case 'bpchar': {
      // The column pads each string, so spaces at the end only survive in one that fills it.
      const length = /\((\d+)\)$/.exec(native.type)?.[1] ?? '-1';
      const isPadded = array !== '' || baseTypeOf(from).startsWith('character(');
      const isKept = isPadded ? 'true' : `(${text} !~ ' $' or length(${text}) = ${length})`;
      return `${as('bpchar')} and ${isKept}`;
    }
    default:
      return sameText(type, stored, text);
  }
}

/** MariaDB and MySQL write a bit string as a decimal number, which would be read as bits. */
function bitsFor({ from, native, type }: PostgresTargetColumn): number | undefined {
  const isNumber = from.dialect === 'mysql' && from.native?.text === undefined;
  if (!isNumber || !/^"?bit\b/.test(type)) return undefined;
  const lengthOf = (declared = '') => /^bit\((\d+)\)/.exec(declared)?.[1];
  return Number(lengthOf(native.type) ?? lengthOf(from.native?.type) ?? 1);
}

/** PostgreSQL refuses bytes of another length than 16 as a `uuid`. */
function isUuidForBytes({ from, type }: PostgresTargetColumn): boolean {
  return type === 'uuid' && baseTypeOf(from) === 'bytea';
}

/** See `SinkDialect.findMisreading`. */
export function findMisreading(column: PostgresTargetColumn): Misreading | undefined {
  if (isUuidForBytes(column)) {
    const reads = 'bytes as a UUID, whose parts uuid_to_bin(…, 1) stores in another order';
    return { reads, answers: "'uuid' or 'swappedUuid'", takesUuidKeys: true };
  }
  if (respeller(column) !== undefined) return undefined;
  const { from, native } = column;
  const given = baseTypeOf(from);
  if (NUMBER.test(given) || /^(real|double precision)/.test(given))
    return misreadNumber(native.type);
  if (given.startsWith('bytea') && /^(text|character|bpchar)\b|\bcitext\b/.test(native.type)) {
    return BYTES_AS_TEXT;
  }
  // In SQLite, a column of an unknown type counts as text, and may well hold bytes.
  const isText = from.dialect !== 'sqlite' && /^(text|character|varchar|json|xml)/.test(given);
  const escapes = { reads: 'a backslash in text as an escape', answers: "'utf8Bytes'" };
  return isText && native.type.startsWith('bytea') ? escapes : undefined;
}

function misreadNumber(type: string): Misreading | undefined {
  if (/^interval\b/.test(type)) {
    const unit = /(year|month|day|hour|minute)$/.exec(type)?.[1] ?? 'second';
    return { reads: `a number as ${unit}s`, answers: "'microseconds', 'milliseconds', 'seconds'" };
  }
  if (/^(date|time|timestamp)\b/.test(type)) {
    return {
      reads: 'a number as the digits of a date or time',
      answers: "'unixMs', 'unixSeconds'",
    };
  }
  const bits = { reads: 'the digits of a number as bits', answers: 'a function' };
  return /^bit\b/.test(type) ? bits : undefined;
}

/** See `SinkDialect.hasZone`. */
export function hasZone({ type }: PostgresTargetColumn): boolean | undefined {
  return type.startsWith('timestamp') ? type.includes(' with time zone') : undefined;
}

function isSwapped({ from }: PostgresTargetColumn): boolean {
  return from.converter === 'swappedUuid';
}

/** Returns the function that respells the values of the source, if the column needs one. */
export function respeller(column: PostgresTargetColumn): ((text: string) => string) | undefined {
  if (NUMBER.test(column.type)) return plainNumbers(column.from);
  if (column.type === 'bytea') return bitsAsBytes(column.from);
  if (isUuidForBytes(column)) return (text) => uuidOf(text, isSwapped(column));
  const length = bitsFor(column);
  return length === undefined ? undefined : (text) => toBits(text, length);
}

/** The values that the rows have for a column. */
export function columnValues(
  column: PostgresTargetColumn,
  rows: readonly Row[],
): readonly ColumnValue[] {
  const values = rows.map((row) => row[column.source] ?? null);
  const respell = respeller(column);
  return respell ? values.map((value) => (value === null ? null : respell(value))) : values;
}

/** The opposite of `respeller`, for keys. */
export function spellForSource(column: PostgresTargetColumn, value: ColumnValue): ColumnValue {
  if (value === null) return null;
  if (column.type === 'bytea') return bytesAsBits(column.from, value) ?? value;
  if (isUuidForBytes(column)) return bytesOfUuid(value, isSwapped(column));
  if (bitsFor(column) !== undefined) return String(BigInt(`0b0${value}`));
  return NUMBER.test(column.type) ? toSourceNumber(column.from, value) : value;
}
