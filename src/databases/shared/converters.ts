// The option `convert`: changes values on their way from the source to the target.
import type { Batch, Change, ColumnValue, Row, TableShape } from '../../contracts/index.ts';
import { invalidOption } from '../../host/index.ts';
import { isPlainObject, type Rule } from '../../lib/check-arguments.ts';
import { reasonOf } from '../../lib/error-helpers.ts';

/** The column that a value comes from. */
export interface ConvertedColumn {
  /** The table, by the name that the host gave to it. */
  readonly table: string;
  /** The column's name in the source. */
  readonly name: string;
  /** The column's type, as PostgreSQL names it. */
  readonly type: string;
}

/**
 * Gets the source's text for a value, and returns the text for the target, or null. It is not
 * called for null. If it throws, the row is listed by `rejected()`.
 */
export type ConvertValue = (value: string, column: ConvertedColumn) => ColumnValue;

/**
 * `unixMs` and `unixSeconds` turn a number since 1970 into a time in UTC, and keep other values.
 */
export type Converter = 'unixMs' | 'unixSeconds' | ConvertValue;

/** A converter for each of some columns, or one function for all columns outside the key. */
export type Converters = ConvertValue | Readonly<Record<string, Converter>>;

const NAMED: Readonly<Record<string, ConvertValue>> = {
  unixMs: (value) => timeOf(value, 1),
  unixSeconds: (value) => timeOf(value, 1000),
};

export const CONVERTERS: Rule = {
  accepted: "a function, or an object with a function, 'unixMs' or 'unixSeconds' for each column",
  accepts: (value) =>
    typeof value === 'function' ||
    (isPlainObject(value) &&
      Object.values(value).every(
        (each) =>
          typeof each === 'function' || (typeof each === 'string' && Object.hasOwn(NAMED, each)),
      )),
};

function timeOf(value: string, unitMs: number): string {
  if (!/^-?\d+(\.\d+)?$/.test(value)) return value;
  const time = new Date(Math.round(Number(value) * unitMs));
  const year = time.getUTCFullYear();
  if (!(year >= 1 && year <= 9999))
    throw new Error(`${value} is not a time in the years 1 to 9999`);
  return time.toISOString().slice(0, -1).replace('T', ' ');
}

/** MariaDB and MySQL write 0000-00-00 for a date that is not known. PostgreSQL has no such date. */
function nullForZeroDate(value: string): ColumnValue {
  return value.startsWith('0000-00-00') ? null : value;
}

export interface ConversionRules {
  /** For all tables. */
  readonly convert: Converters | undefined;
  /** A table's own converters come first. */
  readonly tables: readonly { readonly name: string; readonly convert?: Converters | undefined }[];
  readonly hasZeroDates: boolean;
}

type ColumnConverter = readonly [ConvertedColumn, ConvertValue];

/** Throws ERR_INVALID_OPTION for a converter that would never be called. */
export function checkConverters(options: ConversionRules, shapes: readonly TableShape[]): void {
  const check = (converters: Converters | undefined, among: readonly TableShape[]) => {
    const names = among.flatMap((shape) => convertibleColumns(shape).map(({ name }) => name));
    const keys = typeof converters === 'object' ? Object.keys(converters) : [];
    const unknown = keys.find((name) => !names.includes(name));
    if (unknown === undefined) return;
    const tables = among.map(({ name }) => name).join(', ');
    const accepted = `a replicated column of ${tables} that is not part of the key`;
    throw invalidOption('syncTables: convert', unknown, accepted);
  };
  check(options.convert, shapes);
  for (const { convert, name } of options.tables) {
    check(
      convert,
      shapes.filter((shape) => shape.name === name),
    );
  }
}

/** A converted key could not be looked up in the source again. */
function convertibleColumns({ columns, key }: TableShape): TableShape['columns'] {
  return columns.filter(({ name }) => !key.includes(name));
}

function pick(converters: Converters | undefined, column: string): ConvertValue | undefined {
  if (typeof converters !== 'object') return converters;
  const found = Object.hasOwn(converters, column) ? converters[column] : undefined;
  return typeof found === 'string' ? NAMED[found] : found;
}

/** A function for all columns does not count: it may leave this one as it is. */
export function hasConverter(converters: Converters | undefined, column: string): boolean {
  return typeof converters === 'object' && pick(converters, column) !== undefined;
}

export type ConvertedRows = Required<Pick<Batch, 'changes'>> & {
  readonly refused: NonNullable<Batch['refused']>;
};

export class RowConverter {
  readonly #tables = new Map<string, readonly ColumnConverter[]>();

  constructor({ convert, hasZeroDates, tables }: ConversionRules, shapes: readonly TableShape[]) {
    for (const shape of shapes) {
      const own = tables.find(({ name }) => name === shape.name)?.convert;
      const converters = convertibleColumns(shape).flatMap(({ name, type }): ColumnConverter[] => {
        const isDate = hasZeroDates && /^(date|timestamp)/.test(type);
        const found = pick(own, name) ?? pick(convert, name);
        const converter = withFallback(found, isDate ? nullForZeroDate : undefined);
        return converter === undefined ? [] : [[{ table: shape.name, name, type }, converter]];
      });
      if (converters.length > 0) this.#tables.set(shape.name, converters);
    }
  }

  /** Whether any values of this table are converted. */
  has(table: string): boolean {
    return this.#tables.has(table);
  }

  convert(changes: readonly Change[]): ConvertedRows {
    if (this.#tables.size === 0) return { changes, refused: [] };
    const converted: Change[] = [];
    const refused: ConvertedRows['refused'][number][] = [];
    for (const change of changes) {
      const converters = this.#tables.get(change.table);
      if (change.type !== 'put' || converters === undefined) {
        converted.push(change);
        continue;
      }
      const result = convertRow(change.row, converters);
      const { key, table } = change;
      if (typeof result !== 'string') converted.push({ ...change, row: result });
      else refused.push({ table, key, code: 'ERR_CONVERT', message: result });
    }
    return { changes: converted, refused };
  }
}

function withFallback(
  first: ConvertValue | undefined,
  then: ConvertValue | undefined,
): ConvertValue | undefined {
  if (first === undefined || then === undefined) return first ?? then;
  return (value, column) => {
    const result = first(value, column);
    return typeof result === 'string' ? then(result, column) : result;
  };
}

/** Returns the reason if a value cannot be converted. */
function convertRow(row: Row, converters: readonly ColumnConverter[]): Row | string {
  let result = row;
  for (const [column, converter] of converters) {
    const value = row[column.name] ?? null;
    if (value === null) continue;
    try {
      const text = textOf(converter(value, column));
      if (text !== value) result = { ...result, [column.name]: text };
    } catch (error) {
      return `convert failed for ${column.table}.${column.name}: ${reasonOf(error ?? 'null')}`;
    }
  }
  return result;
}

/** Programs in plain JavaScript also return numbers and booleans, which have one obvious text. */
function textOf(value: unknown): ColumnValue {
  if (value === null || typeof value === 'string') return value;
  if (typeof value === 'number' || typeof value === 'bigint') return String(value);
  if (typeof value === 'boolean') return value ? '1' : '0';
  if (value instanceof Promise) {
    value.catch(() => undefined);
    throw new Error('it returned a promise, but must not be async');
  }
  const what = value === undefined ? 'nothing' : 'an object';
  throw new Error(`it returned ${what}, instead of a string or null`);
}
