// The option `convert`: changes values on their way from the source to the target.
import type { Batch, Change, ColumnValue, Row, TableShape } from '../../contracts/index.ts';
import { invalidOption } from '../../host/index.ts';
import { isPlainObject, type Rule } from '../../lib/check-arguments.ts';
import { reasonOf } from '../../lib/error-helpers.ts';
import { type ConverterName, NAMED_CONVERTERS } from './named-converters.ts';
import { isZone, zoneConverter } from './zone-converter.ts';

/** The column that a value comes from. */
export interface ConvertedColumn {
  /** The table, by the name that the host gave to it. */
  readonly table: string;
  /** The column's name in the source. */
  readonly name: string;
  /** The column's type, as PostgreSQL names it. For a blob in any column of SQLite, `bytea`. */
  readonly type: string;
}

/**
 * Gets the source's text for a value, and returns the text for the target, or null. It is not
 * called for null. If it throws, the row is listed by `rejected()`.
 */
export type ConvertValue = (value: string, column: ConvertedColumn) => ColumnValue;

/**
 * A name, a function, or a time zone. `{ zone: 'Europe/Berlin' }` turns an instant into its local
 * time there, and a local time into its instant. For a `timestamptz`, a `timestamp` of MariaDB or
 * MySQL is the local time that its server shows. A key takes only `uuid`, `swappedUuid` and `asIs`.
 */
export type Converter = ConverterName | { readonly zone: string } | ConvertValue;

/** A converter for each of some columns, or one function for all columns outside the key. */
export type Converters = ConvertValue | Readonly<Record<string, Converter>>;

/** A row from SQLite names the columns that hold bytes although their type is not for bytes. */
export type MixedChange = Change & { readonly blobs?: readonly string[] };

const NAMES = Object.keys(NAMED_CONVERTERS);
/** The source must find a key again, so an SQL sink applies these itself, in both directions. */
const FOR_KEYS: readonly unknown[] = ['uuid', 'swappedUuid', 'asIs'];

export const CONVERTERS: Rule = {
  accepted:
    'a function, or an object with a converter for each column: a function, ' +
    `a time zone as in { zone: 'Europe/Berlin' }, or one of ${NAMES.join(', ')}`,
  accepts: (value) =>
    typeof value === 'function' ||
    (isPlainObject(value) && Object.values(value).every(isConverter)),
};

function isConverter(value: unknown): boolean {
  if (isPlainObject(value)) return Object.keys(value).length === 1 && isZone(value['zone']);
  return typeof value === 'function' || NAMES.some((name) => name === value);
}

/** MariaDB and MySQL write 0000-00-00 for a date that is not known. PostgreSQL has no such date. */
function nullForZeroDate(tell: (column: ConvertedColumn) => void): ConvertValue {
  return (value, column) => {
    if (!value.startsWith('0000-00-00')) return value;
    tell(column);
    return null;
  };
}

/** A table's own converters come before those for all tables. */
export interface TableConverters {
  readonly convert?: Converters | undefined;
  readonly sharedConvert?: Converters | undefined;
}

export interface ConversionRules {
  readonly tables: readonly (TableConverters & { readonly name: string })[];
  /** Whether the sink takes converters for keys. */
  readonly convertsKeys: boolean;
  /** Is told of each zero date that becomes null. Undefined if zero dates stay. */
  readonly onZeroDate: ((column: ConvertedColumn) => void) | undefined;
  /**
   * For an instant that applications know only as a local time, returns the zone in which the
   * source shows it. `{ zone }` then converts that local time.
   */
  readonly shownZone?: ((column: ConvertedColumn) => string | undefined) | undefined;
}

type ColumnConverter = readonly [ConvertedColumn, ConvertValue];

/** Throws ERR_INVALID_OPTION for a converter that would never be called. */
export function checkConverters(rules: ConversionRules, shapes: readonly TableShape[]): void {
  const check = (converters: Converters | undefined, among: readonly TableShape[]) => {
    for (const [name, converter] of Object.entries(converters ?? {})) {
      const takesKeys = rules.convertsKeys && FOR_KEYS.includes(converter);
      const isUsed = ({ columns, key }: TableShape) =>
        columns.some((column) => column.name === name) && (takesKeys || !key.includes(name));
      if (among.some(isUsed)) continue;
      const column = `a replicated column of ${among.map((shape) => shape.name).join(', ')}`;
      const accepted = takesKeys ? column : `${column} that is not part of the key`;
      throw invalidOption('syncTables: convert', name, accepted);
    }
  };
  check(rules.tables[0]?.sharedConvert, shapes);
  for (const { convert, name } of rules.tables) {
    check(
      convert,
      shapes.filter((shape) => shape.name === name),
    );
  }
}

export interface ChosenConverter {
  readonly converter: Converter;
  /** True for a function for all columns, which may leave this one as it is. */
  readonly isForAll: boolean;
}

export function chooseConverter(
  { convert, sharedConvert }: TableConverters,
  column: string,
  isKey: boolean,
): ChosenConverter | undefined {
  const choices = [convert, sharedConvert].flatMap((converters): readonly ChosenConverter[] => {
    if (typeof converters === 'function') return [{ converter: converters, isForAll: true }];
    const converter = converters && Object.hasOwn(converters, column) && converters[column];
    return converter ? [{ converter, isForAll: false }] : [];
  });
  return choices.find(({ converter }) => !isKey || FOR_KEYS.includes(converter));
}

/**
 * The converters whose change makes a table be copied again. Functions cannot be compared, and the
 * cursors of 0.8.0 do not record `unixMs` and `unixSeconds`.
 */
export function comparableConverters({
  convert,
  sharedConvert,
}: TableConverters): readonly string[] {
  return Object.entries({ ...sharedConvert, ...convert })
    .filter(([, each]) => typeof each !== 'function' && !/^(unix|asIs)/.test(String(each)))
    .map((entry) => JSON.stringify(entry))
    .sort();
}

function functionOf(
  converter: Converter | undefined,
  shownZone: string | undefined,
): ConvertValue | undefined {
  if (typeof converter === 'object') return zoneConverter(converter.zone, shownZone);
  if (typeof converter !== 'string') return converter;
  return converter === 'asIs' ? undefined : NAMED_CONVERTERS[converter];
}

export type ConvertedRows = Required<Pick<Batch, 'changes'>> & {
  readonly refused: NonNullable<Batch['refused']>;
};

export class RowConverter {
  readonly #tables = new Map<string, readonly ColumnConverter[]>();

  constructor({ onZeroDate, shownZone, tables }: ConversionRules, shapes: readonly TableShape[]) {
    const forDates = onZeroDate && nullForZeroDate(onZeroDate);
    for (const shape of shapes) {
      const table = tables.find(({ name }) => name === shape.name) ?? {};
      const columns = shape.columns.filter(({ name }) => !shape.key.includes(name));
      const converters = columns.flatMap(({ name, type }): ColumnConverter[] => {
        const column = { table: shape.name, name, type };
        const chosen = chooseConverter(table, name, false)?.converter;
        const found = functionOf(chosen, shownZone?.(column));
        const converter = withFallback(
          found,
          /^(date|timestamp)/.test(type) ? forDates : undefined,
        );
        return converter === undefined ? [] : [[column, converter]];
      });
      if (converters.length > 0) this.#tables.set(shape.name, converters);
    }
  }

  /** Whether any values of this table are converted. */
  has(table: string): boolean {
    return this.#tables.has(table);
  }

  convert(changes: readonly MixedChange[]): ConvertedRows {
    if (this.#tables.size === 0) return { changes, refused: [] };
    const converted: MixedChange[] = [];
    const refused: ConvertedRows['refused'][number][] = [];
    for (const change of changes) {
      const converters = this.#tables.get(change.table);
      if (change.type !== 'put' || converters === undefined) {
        converted.push(change);
        continue;
      }
      const result = convertRow(change.row, change.blobs, converters);
      const { key, table } = change;
      if (typeof result !== 'string') converted.push(withRow(change, result));
      else refused.push({ table, key, code: 'ERR_CONVERT', message: result });
    }
    return { changes: converted, refused };
  }
}

/** A blob that a converter has changed no longer counts as bytes. */
function withRow(change: MixedChange & { readonly type: 'put' }, row: Row): MixedChange {
  const blobs = change.blobs?.filter((name) => row[name] === change.row[name]);
  return { ...change, row, ...(blobs && { blobs }) };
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
function convertRow(
  row: Row,
  blobs: readonly string[] | undefined,
  converters: readonly ColumnConverter[],
): Row | string {
  let result = row;
  for (const [column, converter] of converters) {
    const value = row[column.name] ?? null;
    if (value === null) continue;
    try {
      const isBlob = blobs?.includes(column.name) === true;
      const text = textOf(converter(value, isBlob ? { ...column, type: 'bytea' } : column));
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
