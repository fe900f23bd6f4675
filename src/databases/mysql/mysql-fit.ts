// Turns the text of a value into the form in which a column of MariaDB or MySQL takes it.
//
// Even in strict mode, these servers round numbers and times, cut spaces off a string, pad bytes,
// take 'A' for the 'a' of an enum, and fill in a number for null. Such values are refused here.

import type { ColumnValue } from '../../contracts/index.ts';
import { textStart } from '../../lib/clip.ts';
import { decimalOf, isExactNumber } from '../../lib/decimal.ts';
import { findRoundedNumber } from '../../lib/json-numbers.ts';
import { momentIn, numberIn } from '../shared/key-spellings.ts';
import type { WriteFault } from '../sink/dialect.ts';
import { bitsAsBytes, bytesAsBits, plainNumbers, toSourceNumber } from '../sink/plain-numbers.ts';
import { baseTypeOf, type TargetColumn } from '../sink/schema.ts';
import { isBinary, isWholeNumber, sizesOf } from './mysql-catalog.ts';
import { membersOf, spellMysqlKey } from './mysql-keys.ts';
import type { MysqlStoredColumn } from './mysql-schema.ts';

export type MysqlTargetColumn = TargetColumn<MysqlStoredColumn>;

/** Returns undefined if the column would not store the value as it is. */
type Fit = (text: string) => string | undefined;

/** Returns the function that converts the values for this column. */
export function fitterFor(
  column: MysqlTargetColumn,
): (value: ColumnValue) => ColumnValue | WriteFault {
  const { fullType, isNullable, maxBytes, name } = column;
  const convert = chooseFit(column);
  return (value) => {
    if (value === null) {
      const message = `column ${name} cannot be null`;
      return isNullable ? null : { kind: 'value', code: '23000', message };
    }
    const fitted = convert(value);
    if (fitted !== undefined) return fitted;
    const problem = `column ${name} of the type ${fullType} cannot keep the value`;
    const code = Number.isFinite(maxBytes) ? '22001' : '22000';
    return { kind: 'value', code, message: `${problem} ${textStart(value, 80)}; widen the type` };
  };
}

function chooseFit(column: MysqlTargetColumn): Fit {
  const { type } = column;
  if (isBinary(type)) return fitBytes(column);
  if (isWholeNumber(type) || type === 'decimal') return fitExact(column);
  if (type === 'float' || type === 'double') return fitFloat(column);
  if (/^(date|datetime|timestamp)$/.test(type)) return fitMoment(column);
  if (type === 'time') return fitTime(column);
  if (type === 'enum' || type === 'set') return fitMembers(column);
  if (type === 'json') return (text) => (keepsJson(text) ? text : undefined);
  if (type === 'uuid') return (text) => (/^(-?[\da-f]){32}$/i.test(text) ? text : undefined);
  return column.text === undefined ? (text) => spellMysqlKey(column, text)[0] : fitText(column);
}

/** Text becomes its bytes in UTF-8. A value of an unknown type may be in the hexadecimal form. */
function fitBytes({ from, maxBytes, type }: MysqlTargetColumn): Fit {
  const respell = bitsAsBytes(from);
  const isText = from.isTyped && /^(text|character|varchar|json|xml)/.test(baseTypeOf(from));
  return (given) => {
    const text = respell?.(given) ?? given;
    const isHex =
      text.startsWith('\\x') && text.length % 2 === 0 && !/[^\da-f]/i.test(text.slice(2));
    const bytes = isHex && !isText ? text : `\\x${Buffer.from(text).toString('hex')}`;
    const size = bytes.length / 2 - 1;
    // MariaDB cuts bytes that are too long for a blob, even in strict mode.
    return size > maxBytes || (type === 'binary' && size < maxBytes) ? undefined : bytes;
  };
}

function fitExact(column: MysqlTargetColumn): Fit {
  const { from, isUnsigned, type } = column;
  const toDecimal = plainNumbers(from);
  // Two strings such as '7' and '007' would become one key.
  const isSpelled = from.isKey && /^(text|character|varchar)/.test(baseTypeOf(from));
  const usual = type === 'year' || toDecimal !== undefined ? undefined : usualNumbers(column);
  return (text) => {
    if (usual?.test(text)) return text;
    const [number] = spellMysqlKey(column, toDecimal?.(text) ?? text);
    if (isSpelled && number !== text) return undefined;
    if (isUnsigned && number?.startsWith('-')) return undefined;
    // The server would take '0' for the year 2000.
    return type === 'year' && number === '0' ? '0000' : number;
  };
}

/** Matches most numbers that the column takes as they are written, so that few are parsed. */
function usualNumbers(column: MysqlTargetColumn): RegExp | undefined {
  if (column.type !== 'decimal') return /^[1-9]\d{0,14}$/;
  const [precision = 65, scale = 30] = sizesOf(column);
  if (column.from.isKey || precision === scale) return undefined;
  const fraction = scale === 0 ? '' : `(\\.\\d{1,${scale}})?`;
  return new RegExp(`^\\d{1,${precision - scale}}${fraction}$`);
}

function fitFloat(column: MysqlTargetColumn): Fit {
  const { from, limits, type } = column;
  const [, scale] = sizesOf(column);
  const round = type === 'float' ? Math.fround : Number;
  const isFloat = from.isTyped && /^(real|double)/.test(baseTypeOf(from));
  return (text) => {
    const plain = numberIn(text);
    const number = plain === '0' && text.startsWith('-') ? -0 : Number(plain);
    const stored = round(scale === undefined ? number : Number(number.toFixed(scale)));
    if (!Number.isFinite(stored) || stored !== round(number)) return undefined;
    if (Object.is(stored, -0) && number === 0) return limits.isMariadb ? undefined : '-0';
    const isSame = (digits: string) => decimalOf(digits) === decimalOf(plain ?? '');
    if ((isFloat && stored === number) || isSame(String(stored))) return String(stored);
    // 0.1 is the shortest text of a float, although the float is 0.10000000149011612.
    const shortest = FLOAT_DIGITS.map((digits) => stored.toPrecision(digits));
    return type === 'float' && shortest.some(isSame) ? String(stored) : undefined;
  };
}

const FLOAT_DIGITS = [1, 2, 3, 4, 5, 6, 7, 8, 9];

function fitMoment(column: MysqlTargetColumn): Fit {
  const [digits = 0] = sizesOf(column);
  const places = digits === 0 ? '' : `(\\.\\d{1,${digits}})?`;
  const clock = column.type === 'date' ? '' : ` \\d\\d:\\d\\d:\\d\\d${places}`;
  const usual = new RegExp(`^\\d{4}-\\d\\d-\\d\\d${clock}$`);
  return (text) => {
    if (!column.from.isKey && usual.test(text)) return text;
    const moment = momentIn(text.replace(/^([\d-]{10}[ T]\d\d:\d\d)(?!:)/, '$1:00'));
    if (moment === undefined || moment.fraction.length > digits) return undefined;
    const { date, fraction, time } = moment;
    if (column.type === 'date') return time === '00:00:00' ? date : undefined;
    return fraction === '' ? `${date} ${time}` : `${date} ${time}.${fraction}`;
  };
}

function fitTime(column: MysqlTargetColumn): Fit {
  const [digits = 0] = sizesOf(column);
  return (text) => {
    const [time] = spellMysqlKey(column, /^\d+:\d\d$/.test(text) ? `${text}:00` : text);
    const fraction = time?.split('.')[1]?.replace(/0+$/, '') ?? '';
    return fraction.length <= digits ? time : undefined;
  };
}

function fitMembers(column: MysqlTargetColumn): Fit {
  const members = membersOf({ ...column, type: 'enum' });
  if (members === undefined) return (text) => text;
  if (column.type === 'enum') return (text) => (members.includes(text) ? text : undefined);
  return (text) => {
    const given = text === '' ? [] : text.split(',');
    const sorted = members.filter((member) => given.includes(member));
    return sorted.length === given.length ? sorted.join() : undefined;
  };
}

/** The server does not refuse every string that is too long: it cuts off white space. */
function fitText(column: MysqlTargetColumn): Fit {
  const { maxBytes, text: form, type } = column;
  const [maxLength] = sizesOf(column);
  const sizeOf = form?.charset.startsWith('utf8')
    ? Buffer.byteLength
    : (text: string) => [...text].length;
  return (text) => {
    if (type === 'char' && text.endsWith(' ')) return undefined;
    if (text.length <= (maxLength ?? maxBytes / 4)) return text;
    const fits = maxLength === undefined ? sizeOf(text) <= maxBytes : [...text].length <= maxLength;
    return fits ? text : undefined;
  };
}

/** MySQL stores the numbers in JSON as integers of 64 bits, or as doubles. */
function keepsJson(text: string): boolean {
  try {
    JSON.parse(text);
  } catch {
    return false;
  }
  const isInteger = (digits: string) =>
    /^-?\d+$/.test(digits) && BigInt(digits) >= -(2n ** 63n) && BigInt(digits) < 2n ** 64n;
  return findRoundedNumber(text, (it) => isInteger(it) || isExactNumber(it)) === undefined;
}

/** The opposite of `fitterFor`, for keys: spells a value so that the source recognises it. */
export function spellForSource({ from, type }: MysqlTargetColumn, value: ColumnValue): ColumnValue {
  if (value === null) return null;
  const sourceType = baseTypeOf(from);
  if (isBinary(type) && sourceType !== 'bytea')
    return bytesAsBits(from, value) ?? Buffer.from(value.slice(2), 'hex').toString();
  return isWholeNumber(type) ? toSourceNumber(from, value) : value;
}
