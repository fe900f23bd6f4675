// Keys of MariaDB and MySQL: pages in their order, and the values that a column of a key can hold.
import type { ColumnValue } from '../../contracts/index.ts';
import { type KeyTuple, momentIn, numberIn, textSpellings } from '../shared/key-spellings.ts';
import { list } from '../shared/sql-text.ts';
import {
  fromText,
  isBinary,
  isWholeNumber,
  type MysqlColumn,
  quoteMysqlName,
  sizesOf,
} from './mysql-catalog.ts';

/** A condition for the table `t`, and its parameters. */
export interface KeyComparison {
  readonly text: string;
  readonly values: readonly ColumnValue[];
}

/** The order of the rows `t` that agrees with `keyRange`. */
export function keyOrder(key: readonly MysqlColumn[], direction: 'asc' | 'desc' = 'asc'): string {
  return `order by ${list(key, (column) => `${sortedBy(column)} ${direction}`)}`;
}

/** The keys after `after`, up to and including `until`. An undefined end is open. */
export function keyRange(
  key: readonly MysqlColumn[],
  after: KeyTuple | undefined,
  until: KeyTuple | undefined,
): KeyComparison {
  const start = after && isAfter(key, after);
  const end = until && isAfter(key, until);
  // If the server takes the bound for null, as it may an invalid date, no row is left out.
  return {
    text: `(${start?.text ?? 'true'}) and (${end?.text ?? 'false'}) is not true`,
    values: [...(start?.values ?? []), ...(end?.values ?? [])],
  };
}

/** The rows that have these values in some columns of their key. */
export function keyEquals(columns: readonly MysqlColumn[], wanted: KeyTuple): KeyComparison {
  const parts = columns.map((column, at) => compare(column, '=', wanted[at]));
  const text = list(parts, (part) => part.text, ' and ') || 'true';
  return { text, values: parts.flatMap(({ values }) => values) };
}

/** With `(a, b) > (?, ?)`, the server would not use the index. */
function isAfter(key: readonly MysqlColumn[], bound: KeyTuple): KeyComparison {
  const ranges = key.map((_, last) =>
    key.slice(0, last + 1).map((each, at) => compare(each, at === last ? '>' : '=', bound[at])),
  );
  const text = list(ranges, (range) => `(${list(range, (each) => each.text, ' and ')})`, ' or ');
  return { text, values: ranges.flat().flatMap(({ values }) => values) };
}

/** The server sorts an enum or a set by its number, but compares it with a string by its name. */
function isSortedByName(column: MysqlColumn): boolean {
  return column.type === 'set' || (column.type === 'enum' && membersOf(column) === undefined);
}

function sortedBy(column: MysqlColumn): string {
  const name = `t.${quoteMysqlName(column.name)}`;
  return isSortedByName(column) ? bytesOf(name) : name;
}

function bytesOf(text: string): string {
  return `cast(convert(${text} using utf8mb4) as binary)`;
}

function compare(
  column: MysqlColumn,
  operator: '>' | '=',
  value: ColumnValue = null,
): KeyComparison {
  const name = sortedBy(column);
  const members = membersOf(column);
  if (members === undefined) {
    const bound = isSortedByName(column) ? bytesOf('?') : fromText(column, '?');
    return { text: `${name} ${operator} ${bound}`, values: [value] };
  }
  // The index serves a list of positions, but no range of them.
  const position = members.indexOf(value ?? '') + 1;
  const later = members.map((_, at) => at + 1).slice(position);
  const positions = operator === '=' ? [position] : later;
  return {
    text: positions.length === 0 ? 'false' : `${name} in (${positions.join()})`,
    values: [],
  };
}

/**
 * Returns the values of an enum, or undefined if the catalog does not show them reliably: it has
 * `?` for a character of four bytes, and escapes some others.
 */
export function membersOf({ fullType, type }: MysqlColumn): readonly string[] | undefined {
  if (type !== 'enum' || fullType === undefined || /[?\\]|''[,)]|[(,]x'/.test(fullType)) {
    return undefined;
  }
  const quoted = fullType.match(/'(?:[^']|'')*'/g) ?? [];
  return quoted.map((member) => member.slice(1, -1).replaceAll("''", "'"));
}

/**
 * Returns the values that a string from any database may stand for in a column, in a form that
 * `fromText` does not change. It returns none for a value that the column cannot hold: a cast would
 * turn `abc` into 0.
 */
export function spellMysqlKey(column: MysqlColumn, text: string): readonly string[] {
  const { type } = column;
  if (column.text !== undefined) {
    return textSpellings(type === 'char' ? text.replace(/(?<! ) +$/, '') : text);
  }
  const spelled = isBinary(type) ? spellBytes(text) : spellTyped(column, text);
  return spelled === undefined ? [] : [spelled];
}

function spellBytes(text: string): string | undefined {
  return /^\\x[\da-f]*$/i.test(text) && text.length % 2 === 0 ? text : undefined;
}

function spellTyped(column: MysqlColumn, text: string): string | undefined {
  const { type } = column;
  if (isWholeNumber(type) || type === 'decimal') return spellExact(column, text);
  if (type === 'float' || type === 'double') {
    const number = Number(numberIn(text));
    const stored = type === 'float' ? Math.fround(number) : number;
    return Number.isFinite(stored) ? String(stored) : undefined;
  }
  if (/^(date|datetime|timestamp)$/.test(type)) return spellMoment(type, text);
  if (type === 'time') {
    const [, time, hours] = /^(-?(\d{1,3}):\d\d:\d\d(?:\.\d{1,6})?)(?:\+00)?$/.exec(text) ?? [];
    return Number(hours) <= 838 ? time : undefined;
  }
  return type.startsWith('inet') ? text.replace(type === 'inet4' ? /\/32$/ : /\/128$/, '') : text;
}

function spellExact(column: MysqlColumn, text: string): string | undefined {
  const { isUnsigned, type } = column;
  if (type.endsWith('int') && /^[1-9]\d{0,14}$/.test(text)) return text;
  const number = numberIn(text);
  if (number === undefined) return undefined;
  const [whole = '', fraction = ''] = number.replace(/^-?0?/, '').split('.');
  if (type === 'decimal') {
    const [precision = 65, scale = 30] = sizesOf(column);
    return whole.length <= precision - scale && fraction.length <= scale ? number : undefined;
  }
  if (fraction !== '') return undefined;
  const value = BigInt(number);
  // The server would take 24 for the year 2024.
  if (type === 'year') return value === 0n || value > 1900n ? number : undefined;
  const cut = isUnsigned || type === 'bit' ? BigInt.asUintN(64, value) : BigInt.asIntN(64, value);
  return cut === value ? number : undefined;
}

function spellMoment(type: string, text: string): string | undefined {
  const moment = momentIn(text);
  if (moment === undefined || moment.fraction.length > 6) return undefined;
  const { date, fraction, time } = moment;
  if (type !== 'date') return `${date} ${time}.${fraction.padEnd(6, '0')}`;
  return time === '00:00:00' && fraction === '' ? date : undefined;
}
