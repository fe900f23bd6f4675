// Values of SQLite as text, and back. A column does not fix the type of its values: `5` and `'5'`
// may be in the same column, and are not equal.
import type { ColumnValue } from '../../contracts/index.ts';
import type { SqliteValue } from './from-sqlite.ts';

/**
 * What SQLite does with a value for a column: `text` turns numbers into text, `number` and `real`
 * turn text that looks like a number into one, and `none` keeps all as it is.
 */
export type Affinity = 'text' | 'number' | 'real' | 'none';

/** By the rules of https://sqlite.org/datatype3.html#determination_of_column_affinity */
export function affinityOf(type: string): Affinity {
  if (/int/i.test(type)) return 'number';
  if (/char|clob|text/i.test(type)) return 'text';
  if (type.trim() === '' || /blob/i.test(type) || /^any$/i.test(type)) return 'none';
  return /real|floa|doub/i.test(type) ? 'real' : 'number';
}

/** Text that is not valid UTF-8, which other programs may have written. */
export class RawText {
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }
}

export type ExactValue = SqliteValue | RawText;

/**
 * An expression with which a driver returns every value whole: text as bytes, and bytes as
 * hexadecimal digits. `readExact` understands it.
 */
export function selectExact(column: string, isUtf8Database: boolean): string {
  // In a database with UTF-16, only the driver knows how to read text.
  const text = isUtf8Database ? `cast(${column} as blob)` : `'t' || ${column}`;
  return `case typeof(${column}) when 'text' then ${text}
    when 'blob' then hex(${column}) else ${column} end`;
}

export function readExact(value: SqliteValue | undefined): ExactValue {
  if (value === undefined) return null;
  if (typeof value === 'string') {
    return value.startsWith('t') ? value.slice(1) : Buffer.from(value, 'hex');
  }
  if (!(value instanceof Uint8Array)) return value;
  const text = bufferOf(value).toString();
  // The replacement character stands for bytes that are no text, or for itself.
  const isSame = !text.includes('\ufffd') || Buffer.from(text).equals(value);
  return isSame ? text : new RawText(value);
}

function bufferOf({ buffer, byteLength, byteOffset }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength);
}

function hexOf(bytes: Uint8Array): string {
  return bufferOf(bytes).toString('hex');
}

/** The form that PostgreSQL reads as well. */
export function plainText(value: ExactValue): ColumnValue {
  if (value === null || typeof value === 'string') return value;
  if (value instanceof RawText) return `\\x${hexOf(value.bytes)}`;
  if (typeof value === 'object') return `\\x${hexOf(value)}`;
  return Object.is(value, -0) ? '-0' : String(value);
}

/** As `plainText`, for a column that only takes bytes. */
export function plainBytes(value: ExactValue): ColumnValue {
  if (value === null || value instanceof RawText) return plainText(value);
  return typeof value === 'object' ? plainText(value) : `\\x${hexOf(Buffer.from(`${value}`))}`;
}

const NUMBER = /^[ \t-\r]*[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?[ \t-\r]*$/i;
const WHOLE = /^[+-]?\d+$/;

/** Whether a column for numbers would turn this text into one. */
export function looksNumeric(text: string): boolean {
  return NUMBER.test(text);
}

export function numberOf(text: string): bigint | number {
  if (!WHOLE.test(text)) return Number(text);
  const whole = BigInt(text);
  return BigInt.asIntN(64, whole) === whole ? whole : Number(text);
}

/** Returns the value that a string most likely stands for in a column. */
function naturalValue(affinity: Affinity, text: string): SqliteValue {
  if (affinity === 'text') return text;
  if (/^-?Infinity$/.test(text)) return Number(text);
  if (!looksNumeric(text)) return text;
  return affinity === 'real' ? Number(text) : numberOf(text);
}

const KINDS: Readonly<Record<string, (text: string) => ExactValue>> = {
  i: (text) => BigInt(text),
  r: Number,
  t: (text) => text,
  u: (text) => new RawText(Buffer.from(text, 'hex')),
  x: (text) => Buffer.from(text, 'hex'),
};

/**
 * Text that another database of SQLite turns into the same value. Where the natural form would be
 * read in another way, a backslash and the kind of the value come first.
 */
export function exactText(affinity: Affinity, value: ExactValue): ColumnValue {
  if (value === null) return null;
  if (value instanceof RawText) return `\\u${hexOf(value.bytes)}`;
  if (typeof value === 'object') return `\\x${hexOf(value)}`;
  const text = Object.is(value, -0) ? '-0' : String(value);
  if (!text.startsWith('\\') && naturalValue(affinity, text) === value) return text;
  const kind = { bigint: 'i', number: 'r', string: 't' }[typeof value as 'bigint'];
  return `\\${kind}${text}`;
}

export function exactValue(affinity: Affinity, text: ColumnValue): ExactValue {
  if (text === null) return null;
  const read = text.startsWith('\\') ? KINDS[text.charAt(1)] : undefined;
  return read === undefined ? naturalValue(affinity, text) : read(text.slice(2));
}

/** All values that `plainText` may have written in this way. The most likely one comes first. */
export function possibleValues(affinity: Affinity, text: ColumnValue): readonly SqliteValue[] {
  if (text === null) return [null];
  const values = new Set<SqliteValue>([naturalValue(affinity, text), text]);
  if (/^\\x([\da-f]{2})*$/.test(text)) values.add(Buffer.from(text.slice(2), 'hex'));
  return [...values];
}
