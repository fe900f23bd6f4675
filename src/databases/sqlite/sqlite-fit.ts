// Turns the text of a value into the value that a column of SQLite keeps. SQLite itself would turn
// '007' into 7 and a long number into a shorter one without a word. Such rows are refused.
import type { ColumnValue } from '../../contracts/index.ts';
import { decimalOf } from '../../lib/decimal.ts';
import { quoteName } from '../shared/sql-text.ts';
import { baseTypeOf, type TargetColumn } from '../sink/schema.ts';
import type { SqliteField } from './sqlite-keys.ts';
import type { SqliteStoredColumn } from './sqlite-schema.ts';
import {
  type Affinity,
  affinityOf,
  type ExactValue,
  exactValue,
  looksNumeric,
  numberOf,
  plainText,
} from './sqlite-values.ts';

export interface TargetField extends SqliteField {
  /** The type of the column in the source. */
  readonly sourceType: string;
  readonly targetAffinity: Affinity;
}

export function fieldOf(column: TargetColumn<SqliteStoredColumn>): TargetField {
  const { affinity: targetAffinity, from, name, source } = column;
  const isExact = from.dialect === 'sqlite';
  // A column of text gets the values of a domain as they are written.
  const sourceType = targetAffinity === 'text' ? from.type : baseTypeOf(from);
  return {
    source,
    sourceType,
    sql: quoteName(name),
    affinity: isExact ? affinityOf(sourceType) : targetAffinity,
    targetAffinity,
    isExact,
    isBytes: !isExact && sourceType === 'bytea',
  };
}

/** The column would change the value. */
class ChangedValue extends Error {
  readonly code = 'SQLITE_MISMATCH';
}

export function fitValue(field: TargetField, text: ColumnValue): ExactValue {
  if (text === null) return null;
  const { affinity, isExact, sourceType, targetAffinity } = field;
  const value = isExact ? exactValue(affinity, text) : plainValue(sourceType, targetAffinity, text);
  if (targetAffinity === 'none' || value === null || typeof value === 'object') return value;
  if (targetAffinity === 'text') return plainText(value);
  const number = typeof value === 'string' && looksNumeric(value) ? numberOf(value) : value;
  if (typeof number === 'string') return number;
  const isLost =
    Object.is(number, -0) ||
    (typeof value === 'string' && String(number) !== value) ||
    (targetAffinity === 'real' && !isSameNumber(String(value), Number(number)));
  if (!isLost) return number;
  const message = `column ${field.sql} would change the value ${text}; declare it as text`;
  throw new ChangedValue(message);
}

const FLOAT = /^(real|float|double)/i;
const NUMBER = /^(smallint|int(?!erval)|bigint|numeric|decimal|real|float|double)/i;

function plainValue(type: string, target: Affinity, text: string): ExactValue {
  if (/^bytea/i.test(type) && text.startsWith('\\x')) return Buffer.from(text.slice(2), 'hex');
  // SQLite's functions for times need the minutes of the zone.
  if (/^timestamp/i.test(type)) return text.replace(/[+-]\d\d$/, '$&:00');
  if (target === 'text') return text;
  if (/^bool/i.test(type)) return { true: 1n, false: 0n }[text] ?? text;
  if (!NUMBER.test(type)) return text;
  if (/^-?Infinity$/.test(text)) return Number(text);
  if (!looksNumeric(text)) return text;
  if (FLOAT.test(type) && text === '-0') return -0;
  const number = numberOf(text);
  if (FLOAT.test(type) || isSameNumber(text, number)) return number;
  if (target === 'none') return text;
  throw new ChangedValue(`the number ${text} has too many digits; declare its column as text`);
}

function isSameNumber(text: string, number: bigint | number): boolean {
  return decimalOf(text) === decimalOf(String(number));
}
