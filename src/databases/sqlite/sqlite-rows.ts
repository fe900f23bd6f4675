// Reads present rows of a table of SQLite, as changes for the sink.
import type { Change, ColumnValue, PageQuery, Row, TableShape } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { reasonOf } from '../../lib/error-helpers.ts';
import type { MixedChange } from '../shared/converters.ts';
import { deleteOf, numberIn, textSpellings } from '../shared/key-spellings.ts';
import { filterColumns, filterCondition } from '../shared/row-filter.ts';
import { hashText, list, quoteName } from '../shared/sql-text.ts';
import type { TableMapping } from '../shared/table-options.ts';
import { conditionSuffix } from '../shared/table-traits.ts';
import type { UnreadableRows } from '../shared/unreadable-rows.ts';
import type { SqliteConnection, SqliteValue } from './from-sqlite.ts';
import { postgresType } from './postgres-type.ts';
import {
  collationOf,
  readSqliteTable,
  type SqliteColumn,
  type SqliteIndex,
  type SqliteTable,
} from './sqlite-catalog.ts';
import { sqliteCodeOf } from './sqlite-error.ts';
import {
  hasKey,
  isInRange,
  type KeyedRows,
  readKey,
  type SqliteField,
  selectFields,
  textOf,
} from './sqlite-keys.ts';
import { CHANGE, quoteSqliteText } from './sqlite-triggers.ts';
import { type ExactValue, numberOf, possibleValues, readExact } from './sqlite-values.ts';

export interface SqliteSourceTable extends KeyedRows {
  readonly name: string;
  readonly shape: TableShape;
  readonly mapping: TableMapping;
  readonly catalog: SqliteTable;
  /** The table, or a subquery with those of its rows that are replicated. */
  readonly rows: string;
  /** Those that are replicated. */
  readonly fields: readonly SqliteField[];
  /** It differs once the table has other columns. */
  readonly layout: string;
}

export function readSourceTable(
  connection: SqliteConnection,
  database: string,
  mapping: TableMapping,
  isExact: boolean,
): SqliteSourceTable {
  const { columns: chosen, name } = mapping;
  const refuse = (reason: string) =>
    new CoxswainError('ERR_SCHEMA', `${database}: table ${name} ${reason}`);
  const found = readSqliteTable(connection, database, name);
  if (found === undefined) throw refuse('does not exist');
  const catalog = withKey(found);
  const { isUtf8, key, sql } = catalog;
  if (key.length === 0) {
    const way = 'create such an index, or create a table with a key, copy the rows and rename it';
    throw refuse(`has no primary key, and no unique index on not-null columns; ${way}`);
  }
  const missing = [...(chosen?.keys() ?? [])].find(
    (each) => !catalog.columns.some((column) => column.name === each),
  );
  if (missing !== undefined) throw refuse(`has no column ${missing}`);
  const isUsed = (column: SqliteColumn) =>
    chosen === undefined || chosen.has(column.name) || key.includes(column);
  const used = catalog.columns.filter(isUsed);
  const shape: TableShape = {
    name,
    fullName: `${database}.${catalog.name}`,
    key: key.map((each) => each.name),
    columns: used.map((column) => ({
      name: column.name,
      type: isExact ? exactType(catalog, column) : postgresType(column),
      isNullable: column.isNullable && !key.includes(column),
    })),
  };
  const fields = used.map((column): SqliteField => {
    const isBytes = !isExact && postgresType(column) === 'bytea';
    const { affinity } = column;
    return { source: column.name, sql: quoteName(column.name), affinity, isBytes, isExact };
  });
  const condition = readCondition(connection, catalog, mapping, refuse);
  // A condition may depend on any column.
  const layout = hashText(JSON.stringify([shape.key, condition ? catalog.columns : used]));
  return {
    name: catalog.name,
    sql,
    rows: condition === undefined ? sql : `(select * from ${sql} where ${condition})`,
    isUtf8,
    shape,
    mapping,
    catalog,
    fields,
    key: key.flatMap((column) => fields.filter(({ source }) => source === column.name)),
    layout: layout + conditionSuffix(condition),
  };
}

/** Without a primary key, the oldest unique index on not-null columns takes its place. */
function withKey(table: SqliteTable): SqliteTable {
  const columnsOf = ({ columns }: SqliteIndex) =>
    columns.flatMap(({ name }) => table.columns.filter((column) => column.name === name));
  const chosen = table.uniques.findLast(
    (index) => !index.definition && columnsOf(index).every(({ isNullable }) => !isNullable),
  );
  if (table.hasPrimaryKey || chosen === undefined) return table;
  const uniques = table.uniques.map((index) => ({ ...index, isPrimary: index === chosen }));
  return { ...table, key: columnsOf(chosen), uniques };
}

/** The option `where` as SQL, checked. */
function readCondition(
  connection: SqliteConnection,
  { columns, sql }: SqliteTable,
  { where }: TableMapping,
  refuse: (reason: string) => CoxswainError,
): string | undefined {
  const wrong = (reason: string) => refuse(`cannot be read; correct its option where: ${reason}`);
  // SQLite may treat an unknown name in quotes as a string.
  const unknown = filterColumns(where).find((each) => !columns.some(({ name }) => name === each));
  if (unknown !== undefined) throw wrong(`there is no column ${unknown}`);
  const condition = filterCondition(where, { quoteName, constant });
  if (condition === undefined) return undefined;
  if (condition.includes('\0')) throw wrong('SQLite takes no NUL character in a statement');
  try {
    // The parameter is the second one if the condition has any.
    const text = `select 1 as c0 from (select * from ${sql} where ${condition}) limit ?`;
    connection.select(text, [0n]);
  } catch (error) {
    if (/^SQLITE_(BUSY|LOCKED|IOERR|CORRUPT)/.test(sqliteCodeOf(error) ?? '')) throw error;
    throw wrong(reasonOf(error));
  }
  return condition;
}

function constant(value: string | number | bigint | boolean): string {
  if (typeof value === 'boolean') return value ? '1' : '0';
  const isNumber = typeof value === 'bigint' || Number.isFinite(value);
  return isNumber ? String(value) : quoteSqliteText(String(value));
}

/** With the collation of a key, which says whether 'a' and 'A' are the same row. */
function exactType(table: SqliteTable, column: SqliteColumn): string {
  const collation = table.key.includes(column) ? collationOf(table, column) : 'BINARY';
  return collation === 'BINARY' ? column.type : `${column.type} collate ${collation}`;
}

/** The present rows whose keys were recorded after `from`, up to `until`. */
export function readRecorded(
  connection: SqliteConnection,
  table: SqliteSourceTable,
  from: number,
  until: number,
  unreadable: UnreadableRows,
): readonly Change[] {
  const recorded = table.key.map((field, at) => ({ ...field, sql: `k${at}` }));
  const text = `select ${selectFields(table, recorded)} from (
    select distinct ${list(recorded, ({ sql }) => sql)} from ${CHANGE}
    where id > ? and id <= ? and tab = ?) t`;
  const keys = connection.select(text, [BigInt(from), BigInt(until), table.name]);
  return readAround(connection, table, keys, unreadable);
}

/**
 * The rows with keys from `selectFields`. It leaves out those that cannot be read, and lists them.
 */
function readAround(
  connection: SqliteConnection,
  table: SqliteSourceTable,
  keys: readonly (readonly SqliteValue[])[],
  unreadable: UnreadableRows,
): readonly Change[] {
  return keys.flatMap((row) => {
    const values = row.map(readExact);
    const texts = table.key.map((field, at) => textOf(field, values[at] ?? null));
    try {
      const wanted = values.map((value) => [value]);
      return readByValues(connection, table, texts, wanted);
    } catch (error) {
      const code = codeOfUnreadable(error);
      if (code === undefined) throw error;
      unreadable.add(deleteOf(table.shape, texts), code, reasonOf(error));
      return [];
    }
  });
}

/** Undefined unless a value may be too long, or may have made the condition fail. */
function codeOfUnreadable(error: unknown): string | undefined {
  const isTooLong = Reflect.get(Object(error), 'code') === 'ERR_STRING_TOO_LONG';
  const code = isTooLong ? 'SQLITE_TOOBIG' : sqliteCodeOf(error);
  return code === 'SQLITE_TOOBIG' || code === 'SQLITE_ERROR' ? code : undefined;
}

/** The rows after a key, in the order of their keys. */
export function readSqlitePage(
  connection: SqliteConnection,
  table: SqliteSourceTable,
  { after, limit, until }: PageQuery,
  unreadable: UnreadableRows,
): readonly Change[] {
  const { fields, key } = table;
  const select = (read: readonly SqliteField[], from: string, texts?: readonly ColumnValue[]) => {
    const range = isInRange(connection, table, texts, until);
    const text = `select ${selectFields(table, read)} from ${from} t
      where ${range.text} order by ${list(key, (each) => `t.${each.sql}`)} limit ?`;
    return connection.select(text, [...range.values, BigInt(limit)]);
  };
  let start = after && key.map(({ source }) => after[source] ?? null);
  try {
    return select(fields, table.rows, start).map((row) => rowOf(table, row));
  } catch (error) {
    if (codeOfUnreadable(error) === undefined) throw error;
  }
  for (;;) {
    const keys = select(key, table.sql, start);
    const last = keys.at(-1);
    const changes = readAround(connection, table, keys, unreadable);
    const puts = changes.filter(({ type }) => type === 'put');
    if (last === undefined || puts.length > 0) return puts;
    start = key.map((field, at) => textOf(field, readExact(last[at])));
  }
}

/** The present row with this key, or a `delete`. Nothing if the row cannot be read. */
export function readByKey(
  connection: SqliteConnection,
  table: SqliteSourceTable,
  key: Row,
): readonly Change[] {
  try {
    return readInAnySpelling(connection, table, key);
  } catch (error) {
    if (codeOfUnreadable(error) === undefined) throw error;
    return [];
  }
}

function readInAnySpelling(
  connection: SqliteConnection,
  table: SqliteSourceTable,
  key: Row,
): readonly Change[] {
  const texts = table.key.map(({ source }) => key[source] ?? null);
  const wanted = readKey(table, texts);
  const changes = readByValues(connection, table, texts, wanted);
  if (changes[0]?.type !== 'delete' || table.key[0]?.isExact) return changes;
  const spelled = table.key.map((field, at) => [
    ...new Set([...(wanted[at] ?? []), ...spellingsOf(field, texts[at] ?? '')]),
  ]);
  return readByValues(connection, table, texts, spelled);
}

/** The values that a target with strict types returns as this text. */
function spellingsOf({ affinity, isBytes }: SqliteField, text: string): readonly ExactValue[] {
  if (isBytes) {
    // Text and numbers in such a column have travelled as their bytes.
    const plain = Buffer.from(text.slice(2), 'hex').toString();
    return text.startsWith('\\x') ? possibleValues(affinity, plain) : [];
  }
  const number = affinity === 'text' ? undefined : numberIn(text);
  return number === undefined ? textSpellings(text) : [numberOf(number)];
}

function readByValues(
  connection: SqliteConnection,
  table: SqliteSourceTable,
  texts: readonly ColumnValue[],
  wanted: readonly (readonly ExactValue[])[],
): readonly Change[] {
  const { fields, key, shape } = table;
  const { text, values } = hasKey(table, wanted);
  const query = `select ${selectFields(table, fields)} from ${table.rows} t where ${text}`;
  const rows = connection.select(query, values);
  // By its collation, a column may find the row 'A' for 'a', which does not exist any more.
  const isSame = (row: readonly SqliteValue[]) =>
    key.every((field, at) => {
      const value = readExact(row[fields.indexOf(field)]);
      return typeof value !== 'string' || wanted[at]?.includes(value) === true;
    });
  const gone: Row = Object.fromEntries(key.map(({ source }, at) => [source, texts[at] ?? null]));
  const puts = rows.map((row) => rowOf(table, row));
  if (rows.some(isSame)) return puts;
  return [{ type: 'delete', table: shape.name, key: gone }, ...puts];
}

function rowOf(
  { fields, key, shape }: SqliteSourceTable,
  values: readonly SqliteValue[],
): MixedChange {
  const blobs: string[] = [];
  const row: Row = Object.fromEntries(
    fields.map((field, at) => {
      const value = readExact(values[at]);
      const isBlob = typeof value === 'object' && value !== null;
      if (isBlob && !field.isBytes && !field.isExact) blobs.push(field.source);
      return [field.source, textOf(field, value)];
    }),
  );
  const own: Row = Object.fromEntries(key.map(({ source }) => [source, row[source] ?? null]));
  return { type: 'put', table: shape.name, key: own, row, ...(blobs.length > 0 && { blobs }) };
}
