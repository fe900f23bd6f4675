// Finds rows of SQLite by their keys, for both the source and the sink.
import type { ColumnValue, Row } from '../../contracts/index.ts';
import { list } from '../shared/sql-text.ts';
import type { SqliteConnection, SqliteValue } from './from-sqlite.ts';
import {
  type Affinity,
  type ExactValue,
  exactText,
  exactValue,
  plainBytes,
  plainText,
  possibleValues,
  RawText,
  readExact,
  selectExact,
} from './sqlite-values.ts';

/** A column, and how its values travel as text. */
export interface SqliteField {
  /** The name of the column in the source. */
  readonly source: string;
  /** The name in this database, quoted. */
  readonly sql: string;
  /** The affinity of the column in the source. */
  readonly affinity: Affinity;
  /** Whether the source has only bytes in it. */
  readonly isBytes: boolean;
  /** Whether both databases are SQLite. */
  readonly isExact: boolean;
}

/** The parts of a table that the functions here need. */
export interface KeyedRows {
  /** Quoted. */
  readonly sql: string;
  readonly key: readonly SqliteField[];
  readonly isUtf8: boolean;
}

/** A part of a statement, and its parameters. */
export interface SqlFragment {
  readonly text: string;
  readonly values: readonly SqliteValue[];
}

type Texts = readonly ColumnValue[];

export function textOf(field: SqliteField, value: ExactValue): ColumnValue {
  if (field.isExact) return exactText(field.affinity, value);
  return field.isBytes ? plainBytes(value) : plainText(value);
}

export function parameterFor(value: ExactValue | undefined): string {
  return value instanceof RawText ? 'cast(? as text)' : '?';
}

export function boundValue(value: ExactValue): SqliteValue {
  return value instanceof RawText ? value.bytes : value;
}

/** For each column of a key, all values that its text may stand for. */
export function readKey({ key }: KeyedRows, texts: Texts): readonly (readonly ExactValue[])[] {
  return key.map(({ affinity, isExact }, at) => {
    const text = texts[at] ?? null;
    return isExact ? [exactValue(affinity, text)] : possibleValues(affinity, text);
  });
}

/** The condition for the rows t that have one of these values in each column of the key. */
export function hasKey(
  { key }: KeyedRows,
  wanted: readonly (readonly ExactValue[])[],
): SqlFragment {
  const compare = (values: readonly ExactValue[], at: number) => {
    const parameters = list(values, parameterFor);
    return `t.${key[at]?.sql} ${values.length === 1 ? `is ${parameters}` : `in (${parameters})`}`;
  };
  return { text: list(wanted, compare, ' and '), values: wanted.flat().map(boundValue) };
}

/**
 * The last key of the table. Its values have their exact form, because the row may be gone when a
 * scan compares with it, and only the row could say whether 5 is a number or a text.
 */
export function readLastKey(connection: SqliteConnection, table: KeyedRows): Row | undefined {
  const { key, sql } = table;
  const text = `select ${selectFields(table, key)} from ${sql} t
    order by ${list(key, (field) => `t.${field.sql} desc`)} limit 1`;
  const values = connection.select(text)[0]?.map(readExact);
  const entryOf = ({ affinity, source }: SqliteField, at: number) =>
    [source, exactText(affinity, values?.[at] ?? null)] as const;
  return values && Object.fromEntries(key.map(entryOf));
}

/** The condition for the rows t after `after`, up to a result of `readLastKey`. */
export function isInRange(
  connection: SqliteConnection,
  table: KeyedRows,
  after: Texts | undefined,
  until: Row | undefined,
): SqlFragment {
  const start = after && isAfter(table, findStart(connection, table, after));
  const last = table.key.map((each) => exactValue(each.affinity, until?.[each.source] ?? null));
  const end = until && isAfter(table, last);
  return {
    text: `${start?.text ?? '1'} and not coalesce(${end?.text ?? '0'}, 0)`,
    values: [...(start?.values ?? []), ...(end?.values ?? [])],
  };
}

/** The condition for the rows t after this key, in the order of the key. */
function isAfter(table: KeyedRows, start: readonly ExactValue[]): SqlFragment {
  const names = table.key.map(({ sql }) => `t.${sql}`);
  if (!start.includes(null)) {
    const text = `(${names.join()}) > (${list(start, parameterFor)})`;
    return { text, values: start.map(boundValue) };
  }
  // Null is not smaller than anything, but comes first.
  const parts = start.map((value, at) => {
    const same = start.slice(0, at).map((each, n) => `${names[n]} is ${parameterFor(each)} and `);
    const isLarger = value === null ? 'is not ?' : `> ${parameterFor(value)}`;
    return `(${same.join('')}${names[at]} ${isLarger})`;
  });
  const values = start.flatMap((_, at) => start.slice(0, at + 1)).map(boundValue);
  return { text: `(${parts.join(' or ')})`, values };
}

/** If the text may stand for several values, the table says which one it has. */
function findStart(
  connection: SqliteConnection,
  table: KeyedRows,
  texts: Texts,
): readonly ExactValue[] {
  const wanted = readKey(table, texts);
  const likely = wanted.map(([first = null]) => first);
  if (wanted.every(({ length }) => length === 1)) return likely;
  const { text, values } = hasKey(table, wanted);
  const order = list(table.key, ({ sql }) => `t.${sql}`);
  const query = `select ${selectFields(table, table.key)} from ${table.sql} t
    where ${text} order by ${order} limit 1`;
  return connection.select(query, values)[0]?.map(readExact) ?? likely;
}

/** These columns of the row t, as `readExact` understands them. */
export function selectFields({ isUtf8 }: KeyedRows, fields: readonly SqliteField[]): string {
  return list(fields, ({ sql }, at) => `${selectExact(`t.${sql}`, isUtf8)} as c${at}`);
}
