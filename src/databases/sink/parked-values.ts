// Invents values that move a row out of the way of others. Two rows that exchange a unique value
// can only be written if one of them holds a third value in between. No other transaction sees it.
import type { ColumnValue, Row } from '../../contracts/index.ts';
import { hashText } from '../shared/sql-text.ts';
import { baseTypeOf, type TargetColumn, type TargetTable } from './schema.ts';

/** A check constraint or a narrow type may refuse a value, so there are several kinds. */
export const PARKING_ATTEMPTS = 7;

export interface Parking {
  readonly attempt: number;
  /** Whether columns may change that a foreign key refers to. */
  readonly mayParkAll: boolean;
}

/** The columns outside the key that a foreign key refers to. */
function referencedValues({ key, stored }: TargetTable): readonly string[] {
  return stored.foreignKeys
    .flatMap(({ parent, parentColumns }) => (parent === stored.id ? parentColumns : []))
    .filter((name) => !key.some((column) => column.name === name));
}

export function hasReferencedValues(table: TargetTable): boolean {
  return referencedValues(table).length > 0;
}

/**
 * Returns the rows with another value in one column of each unique index; undefined if the table
 * has no such column. The first attempt prefers null.
 */
export function parkRows(
  table: TargetTable,
  rows: readonly Row[],
  { attempt, mayParkAll }: Parking,
): readonly Row[] | undefined {
  const fixed = mayParkAll ? [] : referencedValues(table);
  const columns = new Set(
    table.stored.uniques.flatMap((unique) => choose(table, unique, fixed, attempt)),
  );
  if (columns.size === 0) return undefined;
  const makers = [...columns].map((each) => [each.source, maker(each, rows, attempt)] as const);
  return rows.map((row, at) => {
    const parked = makers.map(([name, make]) => [name, make(row[name] ?? null, at)]);
    return { ...row, ...Object.fromEntries(parked) };
  });
}

function choose(
  { columns, key, stored }: TargetTable,
  unique: readonly string[],
  fixed: readonly string[],
  attempt: number,
): readonly TargetColumn[] {
  if (key.every(({ name }) => unique.includes(name))) return [];
  const own = columns.filter(
    ({ from, name }) => !from.isKey && unique.includes(name) && !fixed.includes(name),
  );
  const nullable = own.find(({ isNullable }) => isNullable);
  if (attempt === 0 && nullable !== undefined) return [nullable];
  const references = stored.foreignKeys.filter(({ child }) => child === stored.id);
  const free = own.filter(({ name }) => !references.some((each) => each.columns.includes(name)));
  const invented = free.filter((column) => kindOf(column) !== undefined);
  return (invented.length > 0 ? invented : own).slice(-1);
}

const KINDS = [
  ['number', /^(smallint|int(eger)?\b|bigint|numeric|decimal|real|double|float)/i],
  ['time', /^(date|timestamp)/i],
  ['uuid', /^uuid/i],
  ['bytes', /^(bytea|blob)/i],
  ['text', /char|text|clob|^$/i],
] as const;

function kindOf({ from }: TargetColumn): (typeof KINDS)[number][0] | undefined {
  if (from.converter === 'uuid' || from.converter === 'swappedUuid') return 'uuid';
  if (from.converter === 'utf8Text') return 'text';
  return KINDS.find(([, pattern]) => pattern.test(baseTypeOf(from)))?.[0];
}

type Maker = (wanted: ColumnValue, at: number) => ColumnValue;

function maker(column: TargetColumn, rows: readonly Row[], attempt: number): Maker {
  if (attempt === 0 && column.isNullable) return () => null;
  const digits = (at: number) => hashText(`${attempt} ${at}`);
  switch (kindOf(column)) {
    case 'number':
      return numbers(column, rows, attempt);
    case 'time':
      return (_, at) => {
        const year = attempt % 2 === 0 ? 9000 - 300 * attempt : 1970 + attempt;
        return new Date(Date.UTC(year, 0, 2 + at)).toISOString().slice(0, 10);
      };
    case 'uuid':
      return (_, at) => `00000000-0000-4000-8000-${digits(at).slice(0, 12)}`;
    case 'bytes':
      return (wanted, at) => `\\x${digits(at).padEnd((wanted?.length ?? 0) - 2, '0')}`;
    default:
      return texts(column, rows.length, attempt);
  }
}

function numbers({ source }: TargetColumn, rows: readonly Row[], attempt: number): Maker {
  const largest = rows.reduce((max, row) => Math.max(max, Number(row[source]) || 0), 0);
  const above = Math.min(Math.ceil(largest) + 1, Number.MAX_SAFE_INTEGER - rows.length);
  const downFrom = [2 ** 31 - 1, -1, 2 ** 15 - 1, 127, 99][attempt - 2];
  return (_, at) => String(downFrom === undefined ? above + at : downFrom - at);
}

const LETTERS = 'zqxjkvwyfbghmpduclsntoirae';
const ALPHABETS = [
  LETTERS,
  LETTERS,
  LETTERS,
  LETTERS.toUpperCase(),
  '9876543210',
  '~^`|{}[]',
  LETTERS,
];

/**
 * Each value begins with its own code. At first the code is a prefix, which keeps most patterns.
 * Later it replaces the start of the value, which keeps the length; at last it stands alone.
 */
function texts({ from }: TargetColumn, count: number, attempt: number): Maker {
  const alphabet = ALPHABETS[attempt] ?? LETTERS;
  const base = alphabet.length;
  const maxLength = Number(/\((\d+)\)/.exec(baseTypeOf(from))?.[1] ?? Number.POSITIVE_INFINITY);
  const needed = (count - 1).toString(base).length;
  const width = Math.max(needed, Math.min(needed + (attempt < 5 ? 3 : 0), maxLength));
  return (wanted, at) => {
    const digits = [...at.toString(base).padStart(width, '0')];
    const code = digits.map((digit) => alphabet.charAt(Number.parseInt(digit, base))).join('');
    const characters = attempt < 5 ? [...(wanted ?? '')] : [];
    const isPrefix = attempt < 2 && width + characters.length <= maxLength;
    return code + characters.slice(isPrefix ? 0 : width).join('');
  };
}
