// Reads present rows of a table of SQLite, as changes for the sink.
import type { Change, ColumnValue, Row, TableShape } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { hashText, list, quoteName } from '../shared/sql-text.ts';
import type { TableMapping } from '../shared/table-options.ts';
import type { SqliteConnection, SqliteValue } from './from-sqlite.ts';
import {
  collationOf,
  readSqliteTable,
  type SqliteColumn,
  type SqliteTable,
} from './sqlite-catalog.ts';
import {
  hasKey,
  type KeyedRows,
  readKey,
  type SqliteField,
  selectFields,
  textOf,
} from './sqlite-keys.ts';
import { CHANGE } from './sqlite-triggers.ts';
import { type ExactValue, readExact } from './sqlite-values.ts';

export interface SourceTable extends KeyedRows {
  readonly name: string;
  readonly shape: TableShape;
  readonly catalog: SqliteTable;
  /** Those that are replicated. */
  readonly fields: readonly SqliteField[];
  /** It differs once the table has other columns. */
  readonly layout: string;
}

export function readSourceTable(
  connection: SqliteConnection,
  database: string,
  { columns: chosen, name }: TableMapping,
  isExact: boolean,
): SourceTable {
  const refuse = (reason: string) =>
    new CoxswainError('ERR_SCHEMA', `${database}: table ${name} ${reason}`);
  const catalog = readSqliteTable(connection, database, name);
  if (catalog === undefined) throw refuse('does not exist');
  const { isUtf8, key, sql } = catalog;
  if (key.length === 0) {
    const way = 'create a table with one, copy the rows and rename it';
    throw refuse(`has no primary key, which SQLite cannot add later; ${way}`);
  }
  const missing = [...(chosen?.keys() ?? [])].find(
    (each) => !catalog.columns.some((column) => column.name === each),
  );
  if (missing !== undefined) throw refuse(`has no column ${missing}`);
  const isUsed = (column: SqliteColumn) =>
    chosen === undefined || chosen.has(column.name) || key.includes(column);
  const used = catalog.columns.filter(isUsed);
  const shape: TableShape = {
    ...{ name, fullName: `${database}.${catalog.name}`, key: key.map((each) => each.name) },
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
  return {
    ...{ name: catalog.name, sql, isUtf8, shape, catalog, fields },
    key: key.flatMap((column) => fields.filter(({ source }) => source === column.name)),
    layout: hashText(JSON.stringify([shape.key, used])),
  };
}

/** With the collation of a key, which says whether 'a' and 'A' are the same row. */
function exactType(table: SqliteTable, column: SqliteColumn): string {
  const collation = table.key.includes(column) ? collationOf(table, column) : 'BINARY';
  return collation === 'BINARY' ? column.type : `${column.type} collate ${collation}`;
}

/** The type with which PostgreSQL keeps every value that such a column usually has. */
function postgresType({ affinity, type }: SqliteColumn): string {
  if (/blob/i.test(type)) return 'bytea';
  if (/bool/i.test(type)) return 'boolean';
  if (/int/i.test(type)) return 'bigint';
  if (affinity === 'real') return 'double precision';
  // Dates may have any form.
  return affinity === 'number' && !/date|time/i.test(type) ? 'numeric' : 'text';
}

/** The present rows whose keys were noted after `from`, up to `until`. */
export function readNoted(
  connection: SqliteConnection,
  table: SourceTable,
  from: number,
  until: number,
): readonly Change[] {
  const noted = table.key.map((field, at) => ({ ...field, sql: `k${at}` }));
  const text = `select ${selectFields(table, noted)} from (
    select distinct ${list(noted, ({ sql }) => sql)} from ${CHANGE}
    where id > ? and id <= ? and tab = ?) t`;
  const keys = connection.select(text, [BigInt(from), BigInt(until), table.name]);
  return keys.flatMap((row) => {
    const values = row.map(readExact);
    const texts = table.key.map((field, at) => textOf(field, values[at] ?? null));
    return readByValues(
      connection,
      table,
      texts,
      values.map((value) => [value]),
    );
  });
}

/** The present row with this key, or a `delete`. */
export function readByKey(
  connection: SqliteConnection,
  table: SourceTable,
  key: Row,
): readonly Change[] {
  const texts = table.key.map(({ source }) => key[source] ?? null);
  return readByValues(connection, table, texts, readKey(table, texts));
}

function readByValues(
  connection: SqliteConnection,
  table: SourceTable,
  texts: readonly ColumnValue[],
  wanted: readonly (readonly ExactValue[])[],
): readonly Change[] {
  const { fields, key, shape, sql } = table;
  const { text, values } = hasKey(table, wanted);
  const query = `select ${selectFields(table, fields)} from ${sql} t where ${text}`;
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

export function rowOf({ fields, key, shape }: SourceTable, values: readonly SqliteValue[]): Change {
  const row: Row = Object.fromEntries(
    fields.map((field, at) => [field.source, textOf(field, readExact(values[at]))]),
  );
  const own: Row = Object.fromEntries(key.map(({ source }) => [source, row[source] ?? null]));
  return { type: 'put', table: shape.name, key: own, row };
}
